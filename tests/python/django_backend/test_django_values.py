"""The order and the size of values, and unique keys, for Django's tasks."""

from django_site import Site


def test_values_arrive_as_given_and_a_task_enqueues_its_next_run(tmp_path):
    site = Site(tmp_path)
    site.options["IMPORTS"] = ["shop.values"]
    assert site.manage("migrate").returncode == 0
    with site.worker("--threads=2"):
        site.run("""
            from shop.values import echo, poll

            for text in "x" * 2_000_000, "small":
                value = {"z": text, "a": [{"y": 1, "b": 2}]}
                result = finished(echo.enqueue(value, second=1, first=2))
                assert repr(result.return_value) == repr([value, {"second": 1, "first": 2}])
            assert repr(echo.get_result(result.id).args) == repr([value])

            from datetime import datetime, timedelta, timezone
            from django.db import transaction

            later = echo.using(run_after=datetime.now(timezone.utc) + timedelta(days=1))
            with transaction.atomic():
                result = later.enqueue("x" * 2_000_000)
                assert echo.get_result(result.id).args == result.args  # From the outbox table.
            finished(echo.enqueue("after the relay"))
            assert echo.get_result(result.id).args == result.args

            following = finished(poll.enqueue(7, False)).return_value
            assert finished(poll.get_result(following)).return_value == "last"
        """)
