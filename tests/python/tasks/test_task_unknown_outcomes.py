"""A batch whose outcome is unknown can be repeated as its error says."""

import headrace
import pytest
from processes import Daemon
from waiting import wait_for

pytestmark = pytest.mark.ci


def test_a_batch_is_repeated_with_the_id_of_its_error(tmp_path):
    calls = [("a",), ("b",), ("c",)]
    with Daemon("--data", tmp_path) as store:
        app = headrace.App("batch", node=store.endpoint)

        @app.task(external=True)
        def work(text: str) -> None:
            raise NotImplementedError

        def stored():
            return {job.id for job in app.client.jobs.find()}

        with app.client:
            assert not stored()
            store.pause()
            with pytest.raises(headrace.OutcomeUnknown, match=r"using\(id=error.id\)") as raised:
                work.enqueue_many(calls[::2])
            store.resume()
            wait_for(stored)
            again = work.using(id=raised.value.id)
            assert {job.id for job in again.enqueue_many(iter(calls[::2]))} == stored()
            with pytest.raises(headrace.Invalid, match="same calls"):
                again.enqueue_many(calls)
            assert len(stored()) == 2
