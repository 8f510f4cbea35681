"""An event's contents are fixed at the call, although the coroutine runs later."""

import asyncio
from dataclasses import dataclass

import headrace
import numpy
import pytest
from aio_support import on_loop
from headrace import aio


@dataclass
class Frame:
    pixels: numpy.ndarray


@pytest.mark.parametrize("size", [10, 1 << 20])
@pytest.mark.parametrize("is_client", [False, True])
@on_loop
async def test_a_buffer_and_a_dict_can_be_reused_before_the_call_is_awaited(is_client, size):
    frames = headrace.Channel("frame", Frame)
    async with aio.Node() as node, aio.connect(node.endpoint) as client:
        host = client if is_client else node
        async with node.subscribe("plain") as plain, frames.subscribe(node) as typed:
            pixels, params, headers, calls = numpy.zeros(size, "u1"), {"list": [0]}, {}, []
            for number in range(3):
                pixels[:] = params["list"][0] = number
                headers["number"] = str(number)
                calls.append(host.publish("plain", params, pixels, headers=headers))
                calls.append(frames.publish(host, Frame(pixels)))
            await asyncio.gather(*calls)
            for number in range(3):
                event = await anext(plain)
                assert (event.params, event.headers) == (
                    {"list": [number]},
                    {"number": f"{number}"},
                )
                assert event.payload == bytes([number]) * size
                assert ((await anext(typed)).pixels == number).all()


@on_loop
async def test_invalid_contents_raise_when_the_call_is_awaited():
    endless = []
    endless += [endless, endless]
    async with aio.Node() as node:
        for call in node.publish("a", {"x": endless}), node.publish("a", payload="text"):
            with pytest.raises(headrace.Invalid):
                await call
