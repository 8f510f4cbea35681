"""The job guarantees hold while workers, gateways and their links fail. `-s` shows the figures."""

import contextlib
import os
import re
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path

import pytest
from faulty_link import FaultyLink
from foreign_workers import overlaps
from gateways import Gateway, add_token
from processes import DEADLINE, reserved_port
from waiting import first_that, wait_for

pytestmark = [pytest.mark.long, pytest.mark.timeout(1200)]


def test_a_job_that_kills_each_worker_is_given_up(shop, crew):
    workers = [crew.start("node") for _ in range(5)]
    job = crew.add({"act": "crash"}, max_attempts=2)
    shown = first_that(lambda shown: shown["finished"], lambda: shop.job(job, wait=60), 180)
    assert shown["state"] == "GIVEN_UP"
    assert sum(worker.running for worker in workers) == 1  # Two losses are no attempts.
    crew.result(crew.add())


def test_10000_streams_leave_no_memory_threads_or_descriptors(store, tmp_path):
    secret = add_token(tmp_path / "tokens", "churn")
    with Gateway(tmp_path / "tokens", store.endpoint) as gateway:
        caller = gateway.caller(secret)

        def come_and_go(number):
            caller.open(f"/v1/events?topic=churn.{number}").close()
            caller.work(f"churn.{number}").close()

        def usage_after(numbers):
            with ThreadPoolExecutor(8) as pool:
                list(pool.map(come_and_go, numbers))
            time.sleep(12)  # Longer than any time of the gateway.
            status = Path(f"/proc/{gateway.pid}/status").read_text()
            usage = {name: int(n) for name, n in re.findall(r"(RssAnon|Threads):\s+(\d+)", status)}
            return usage | {"files": len(os.listdir(f"/proc/{gateway.pid}/fd"))}

        # A leaf keeps one thread for each stream of its busiest moment.
        for stream in [caller.work("churn") for _ in range(100)]:
            stream.close()
        rounds = [usage_after(range(first, first + 10_000)) for first in range(0, 40_000, 10_000)]
        print(f"after each 10,000 streams of each kind: {rounds}")
        before, after = rounds[0], rounds[-1]
        assert after["Threads"] <= before["Threads"] and after["files"] <= before["files"]
        # A leak shows in each round. A new peak of the load enlarges the heap only once.
        growth = [late["RssAnon"] - early["RssAnon"] for early, late in pairwise(rounds)]
        assert min(growth) < 500  # KiB, which is 25 bytes a stream.
        assert max(growth) < 2000  # 100 bytes a stream


def test_a_run_that_ignores_the_shutdown_keeps_its_job_until_it_must_end(store, shop, tmp_path):
    secret = add_token(tmp_path / "tokens", "stubborn")
    with Gateway(tmp_path / "tokens", store.endpoint, "--drain", "1s") as gateway:
        worker = gateway.caller(secret)
        job = shop.add("stubborn", key="stubborn")
        with worker.work("stubborn") as stream:
            line = stream.next()
            gateway.terminate()
            answered = None
            with contextlib.suppress(ConnectionError):
                for _ in range(300):
                    sent = time.monotonic()
                    answered = sent, worker.report(line)
                    time.sleep(0.2)
        with shop.work("stubborn") as stream:
            again = stream.next()
            assert time.monotonic() - answered[0] >= 9
            shop.report(again, outcome="succeeded")
        assert answered[1]["stop"] == [{"delivery": line["delivery"], "reason": "closing"}]
        assert (again["id"], again["attempt"]) == (job, 1)
        assert gateway.wait() == 0


def test_the_check_for_overlaps_finds_a_run_that_goes_on():
    assert overlaps("aabbc") == set()
    assert overlaps("aababc") == {"a"}


class Farm:
    """A gateway with a worker of each language. Each worker has a link of its own."""

    def __init__(self, store, crew, tokens):
        self.store, self.crew, self.tokens = store, crew, tokens
        self.secret, self.port = add_token(tokens, "farm"), reserved_port()
        self.start_gateway()
        self.links, self.workers = {}, {}
        self.frozen_runs = set()
        for language in "node", "go", "java":
            self.links[language] = crew.enter_context(FaultyLink(self.gateway.url))
            self.start_worker(language)

    def start_gateway(self):
        gateway = Gateway(self.tokens, self.store.endpoint, http=self.port)
        self.gateway = self.crew.enter_context(gateway)

    def start_worker(self, language):
        url = self.links[language].url
        self.workers[language] = self.crew.start(language, url, 2, TOKEN=self.secret)

    def await_work(self, language):
        seen, pid = len(self.crew.ticks()), str(self.workers[language].pid)
        what = f"work of the {language} worker"
        wait_for(lambda: any(x.pid == pid for x in self.crew.ticks()[seen:]), 2 * DEADLINE, what)

    def kill_worker(self, language):
        self.workers[language].kill()
        self.start_worker(language)

    def partition(self, language):
        self.links[language].holds_all = True
        time.sleep(12)
        self.links[language].holds_all = False

    def pause_worker(self, language):
        """A frozen worker cannot do its duties, so its runs may overlap until it reconnects."""
        worker = self.workers[language]
        worker.pause()
        time.sleep(12)
        seen, streams = len(self.crew.ticks()), len(worker.stdout.lines())
        worker.resume()

        def late_runs():
            ticks = self.crew.ticks()[seen:]
            return list(dict.fromkeys(tick for tick in ticks if tick.pid == str(worker.pid)))

        def has_reconnected():
            return len(worker.stdout.lines()) > streams

        # The worker has two slots. If it had no job during the pause, it may keep its stream.
        late = first_that(lambda runs: has_reconnected() or len(runs) > 2, late_runs)
        if has_reconnected():
            self.frozen_runs.update(late[:2])

    def kill_gateway(self, _):
        self.gateway.kill()
        self.start_gateway()

    def restart_gateway(self, _):
        assert self.gateway.stop() == 0
        self.start_gateway()

    def pause_gateway(self, _):
        self.gateway.pause()
        time.sleep(40)  # The owner requeues ordered jobs after 33 s.
        self.gateway.resume()


def test_1200_keyed_jobs_keep_their_order_under_faults(store, shop, crew, tmp_path):
    began = time.monotonic()
    farm = Farm(store, crew, tmp_path / "tokens")
    crew.start("go")  # This worker has another gateway, and takes over the requeued jobs.
    of_workers = (farm.kill_worker, farm.partition, farm.pause_worker, farm.kill_worker)
    of_gateway = (farm.kill_gateway, farm.pause_gateway, farm.restart_gateway)
    numbers = {}
    for language, last in zip(list(farm.workers), of_gateway, strict=True):
        for fault in (*of_workers, last):
            for number in range(len(numbers), len(numbers) + 80):
                # Only a run that would outlast the loss of its worker can show an overlap.
                ticks = 600 if number % 80 < 8 else 3
                numbers[crew.add({"echo": number, "ticks": ticks}, key=str(number % 20))] = number
            farm.await_work(language)
            fault(language)

    for job, number in numbers.items():
        shown = first_that(lambda x: x["finished"], lambda job=job: shop.job(job, wait=60), 300)
        assert (shown["state"], shown["result"]) == ("SUCCEEDED", [number, 0])
    by_key = defaultdict(list)
    for tick in crew.ticks():
        if tick not in farm.frozen_runs:
            by_key[numbers[tick.job] % 20].append(tick)
    for ticks in by_key.values():
        assert not overlaps(ticks)
        order = [numbers[tick.job] for tick in ticks]
        assert order == sorted(order)
    runs, seconds = len(set(crew.ticks())), time.monotonic() - began
    print(f"{len(numbers)} jobs, {runs} runs, {len(farm.frozen_runs)} frozen, {seconds:.0f} s")
    assert runs > len(numbers) == 1200
