"""C++ renders the frames of a movie, and Python joins them."""

from dataclasses import dataclass

import headrace

app = headrace.App("native")


@dataclass
class Frame:
    number: int
    pixels: list[float]


@app.task(external=True)
def render(number: int, steps: int = 3) -> Frame:
    raise NotImplementedError("main.cc runs this task")


@app.task
def join(frames: list[Frame]) -> str:
    return f"{len(frames)} frames with {sum(len(frame.pixels) for frame in frames)} pixels"


if __name__ == "__main__":
    print(render.enqueue(7).result())
    frames = headrace.gather(render.bind(number, steps=100) for number in range(24))
    print(frames.then(join).enqueue().result())
