"""The protocol's bytes as docs/internals/protocol.md says them: the hand-written vectors of tests/golden, read by a reader that
knows nothing of Headrace, and the page's table of kinds against the code's."""

from __future__ import annotations

import re
import zlib
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
ONE, TWO = b"\x11" * 16, b"\x22" * 16
JOB, EVENT = b"\x33" * 16, b"\x44" * 16
TIME = 1_790_000_000_123_456
LIFE = 0x0102030405060708
PARAMS = b"\x81\xa1k\x01"
HEADERS = b"\x81\xa1k\xa1v"
GREETING_BEFORE_LEVEL = [ONE, 1000, "one", "default", "d:2", *[True] * 4, "*", False, "plain", [], bytes(16), False]
ADVERT_BEFORE_RELEASE = [[], b"", 2, False, False, [], b"", b"", b"", ["", 0]]
NO_ROLE = [False, bytes(16), False, bytes(16), "", []]
ABOUT = ["one", "c:1", "d:2", {"k": "v"}, True, False, 1, 1]
ALIVE = [0, ONE, [1000, 0], 5, ABOUT]
ROW = EVENT + b"\2" + ONE + bytes(7) + b"\5" + bytes(7) + b"\6\1\xa1a\xc4\4" + PARAMS + b"\xc4\0\xc4\1x"
WINDOW = [1, "default"]
DEFINITION = [["@daily"], "UTC", b"x", 2, 3, 5, 6, None, 0, True]
DECLARER = [2, "f", ONE, "n", "h"]
MARK = ["s", 8, 7, [7, 8, JOB, ONE], [JOB, 4, 8, 9], [1, 2, 3, 4, 5], "no", [7], 6]
EXTRAS = ["q", "k", "u", "t", ["x"], 1, 1, 2, 3, 5, 4, None, None]
QUERY = [ONE, 0, 9, [], "", "", "", "", "", None, None, 0, 3, True, 1, "w", [TWO], ["q"], True]
FIGURES = [1, 2, 3, 0, None, None, 4, 5, 6, [0, 0, []], [0, 0, []], 7, 8, 9, 10]
PAUSED = [TWO, "two", 1, "a", 2, False, [0, 0, []], 0, 0, 0, 0, True, 3, 11, 10, b"no", TIME]
FAILING_QUEUE = ["q", "ordered", PARAMS, "", FIGURES, [], [], False, True, [PAUSED]]
REPLICA_A, REPLICA_B = b"\x33" * 16, b"\x44" * 16
REPLICA_HEAD = [ONE, 1, 2, REPLICA_A, REPLICA_B]
ROWS_ENTRY = b"\2\0\xc4\1k\xc4\1v\xc4\1e\xc0"
CONFIG_ENTRY = b"\xc4\x10".join(
    [b"\2\1\x97", ONE + b"\xa1s\1\2", TWO + b"\x91\x94", TWO + b"\xa1h", REPLICA_A + b"\xc3\x91", ONE]
)

PART, WAIT_KEY, ERROR_KEY, OTHER_JOB = JOB[:15] + b"\x34", b"\x55" * 16, b"\x66" * 16, b"\x77" * 16
ONLY_DEADLINE = ["", "", "", "", [], 0, 0, 0, 0, 0, 0, None, None, b"", b"", TIME]
FACT = [[JOB, 1, WAIT_KEY, 9], ONE, 8, True, None]
SUCCESS = [0, 0, PART, 4, TIME, b"\x2a"]


def step(distance: int, mode: int, topic: str, job: bytes = bytes(16)) -> list:
    return [distance, mode, [job, topic, 4, None, 10, 0, b"", b"", 0]]


def sealed(body: bytes) -> bytes:
    return b"\1" + zlib.crc32(b"\1" + body).to_bytes(4, "big") + body


class Reader:
    """msgpack, as its specification has it: no more of it than the protocol uses."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, size: int) -> bytes:
        assert self.at + size <= len(self.data), "cut short"
        self.at += size
        return self.data[self.at - size : self.at]

    def uint(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big")

    def values(self, count: int) -> list:
        return [self.value() for _ in range(count)]

    def pairs(self, count: int) -> dict:
        return {self.value(): self.value() for _ in range(count)}

    def value(self):
        tag = self.uint(1)
        if tag < 0x80:
            return tag
        if tag >= 0xE0:
            return tag - 0x100
        if tag < 0x90:
            return self.pairs(tag & 0x0F)
        if tag < 0xA0:
            return self.values(tag & 0x0F)
        if tag < 0xC0:
            return self.take(tag & 0x1F).decode()
        if tag in (0xC0, 0xC2, 0xC3):
            return {0xC0: None, 0xC2: False, 0xC3: True}[tag]
        if 0xC4 <= tag <= 0xC6:
            return self.take(self.uint(1 << (tag - 0xC4)))
        if 0xCC <= tag <= 0xCF:
            return self.uint(1 << (tag - 0xCC))
        if 0xD0 <= tag <= 0xD3:
            return int.from_bytes(self.take(1 << (tag - 0xD0)), "big", signed=True)
        if 0xD9 <= tag <= 0xDB:
            return self.take(self.uint(1 << (tag - 0xD9))).decode()
        if tag in (0xDC, 0xDD):
            return self.values(self.uint(2 if tag == 0xDC else 4))
        if tag in (0xDE, 0xDF):
            return self.pairs(self.uint(2 if tag == 0xDE else 4))
        raise AssertionError(f"{tag:#x} is not used by the protocol")


def read_all(data: bytes) -> list:
    reader, found = Reader(data), []
    while reader.at < len(data):
        found.append(reader.value())
    return found


def vectors() -> dict[str, bytes]:
    found: dict[str, str] = {}
    name = ""
    files = [ROOT / "tests/golden" / name for name in ("messages.txt", "calls.txt", "workflows.txt")]
    for line in "".join(file.read_text() for file in files).splitlines():
        line = line.split("#")[0].strip()
        if line.startswith("["):
            name = line.strip("[]")
            assert name not in found
            found[name] = ""
        elif line:
            found[name] += line
    return {name: bytes.fromhex(text) for name, text in found.items()}


EXPECTED = {
    "frame": [[1, 0xEBADA5168620C5FE, ONE, 1000, TWO, 2000], [101, 5]],
    "hello": [[1, 7, ALIVE, None]],
    "hello_from_anywhere": [[1, 7, [0, ONE, [1000, 0], 5, [*ABOUT, ["10.0.0.1", "fe80::1%eth0"], 9]], None]],
    "hello_ack": [[2, 7, ALIVE, [2, TWO, [2000, 1], ONE]]],
    "reject": [[3, 7, 2, "full"]],
    "hello_with_generation": [[1, 7, [0, ONE, [1000, 0], 5, [*ABOUT, [], 0, 8]], None]],
    "reject_superseded": [[3, 0, 4, "old", TWO, 8]],
    "ping": [[4, 256, "c:1", [[1, TWO, [2000, 0], ONE]]]],
    "ack": [[5, 256, [[3, TWO, [2000, 0]]]]],
    "ack_with_clock": [[5, 256, [], TIME]],
    "ping_request": [[6, 7, TWO, "c:2", 500]],
    "nack": [[7, 7]],
    "gossip": [[8, [[4, TWO, [2000, 0], 6]]]],
    "sync_digest": [[9, 7, 0x0123456789ABCDEF]],
    "sync_need": [[10, 7, 0, 1, [[TWO, 0, [2000, 0], 5]]]],
    "sync_state": [[11, 7, True, False, [], [TWO]]],
    "leave": [[12, [1000, 2]]],
    "leaf_ping": [[24, 7, 8, 9, 250, TIME]],
    "leaf_ack": [[25, 7, 8, 5, True, 1000, TIME, "no"]],
    "leaf_hello": [[26, 7, b"k" * 32, ALIVE, b"a"]],
    "leaf_view": [[27, 9, [[ALIVE, 2, 4, b"a"]], 6]],
    "leaf_view_retired": [[27, 9, [], 6, [ONE]]],
    "advert_get": [[13, TWO, 2000, 4, 0, "c:1"]],
    "advert": [[14, TWO, 2000, 5, 0, 1, b"\x01\x02\x03"]],
    "advert_edits": [[15, TWO, 2000, 6, 0x0123456789ABCDEF, [[5, b"\x93\x01\x00\xc4\x01x"]]]],
    "registrations_latest": [[3, [["a.b", 0, "", "", 7]]]],
    "advert_body": [[[[1, "work", 2]], b"\x92\x03\x92\x92\xa3a.b\x00\x92\xa3a.b\x01"]],
    "advert_can_kill_body": [[[[1, "work", 2, True]], b""]],
    "advert_topic_list_body": [[[[1, "a.*", 2], [1, "b", 2]], b""]],
    "announce": [[20, WINDOW, [5, 2000, 2, 16, 12, 3, 64, True]]],
    "window_state": [[21, WINDOW, [2000, 2, 1000, 16, 9, 3, 5, 1 | 4, [1, 5, 1, 2, 8, 2]]]],
    "window_state_short": [[21, WINDOW, [2000, 2, 1000, 16, 9, 3, 0, 2]]],
    "mark": [[22, WINDOW, [6, 2000, 2, 16, 12, 3, 0, False]]],
    "window_over": [[23, WINDOW, [2000, [1, 3, 2, 2, 1, 1]]]],
    "blob": [[30, 3, 2, 5, b"cde"]],
    "job_item": [
        [40, WINDOW, [5, 2000, 2, 16, 12, 3, 64, False], LIFE, 9, 300, JOB, "a.b", 2, 3, PARAMS, b"hi", 0]
    ],
    "job_item_results": [
        [40, WINDOW, [5, 2000, 2, 16, 12, 3, 64, False], LIFE, 9, 300, JOB, "a.b", 2, 3, PARAMS, b"hi", 0,
         (16 << 20) + 1024]
    ],
    "job_item_priority": [
        [40, WINDOW, [5, 2000, 2, 16, 12, 3, 64, False], LIFE, 9, 300, JOB, "a.b", 2, 3, PARAMS, b"hi", 0,
         (16 << 20) + 1024, 5, b"", 9]
    ],
    "job_item_level": [
        [40, WINDOW, [5, 2000, 2, 16, 12, 3, 64, False], LIFE, 9, 300, JOB, "a.b", 2, 3, PARAMS, b"hi", 0,
         (16 << 20) + 1024, 5, b"", 9, 4]
    ],
    "job_item_last_attempt": [
        [40, WINDOW, [5, 2000, 2, 16, 12, 3, 64, False], LIFE, 9, 300, JOB, "a.b", 2, 3, PARAMS, b"hi", 0,
         (16 << 20) + 1024, 5, b"", 9, 4, True]
    ],
    "job_done_handed_back": [[41, LIFE, 9, 300, 4, b"", b"", 5000]],
    "job_done": [[41, LIFE, 9, 300, 0, b"\x2a", b"", None]],
    "job_done_failed": [[41, LIFE, 9, 300, 1, b"", b"nope", 5000]],
    "job_done_traceback": [[41, LIFE, 9, 300, 2, b"", b"nope", None, b"at"]],
    "job_done_large": [[41, LIFE, 9, 300, 0, b"", b"", None, b"", 7]],
    "job_done_long_delay": [
        [41, LIFE, 9, 300, 1, b"", b"", 2**32 - 1, b"", 0, 5, b"", 0, False, False, 2**32]
    ],
    "job_done_cannot_run": [[41, LIFE, 9, 300, 3, b"", b"nope", None, b"", 0, 5, b"", 0, True, False]],
    "job_done_ack": [[42, LIFE, [9, 10], [11]]],
    "job_hand_back": [[43, [[300, LIFE, 9]]]],
    "job_hand_back_started": [[43, [[300, LIFE, 9]], True]],
    "job_claims": [[44, [[300, LIFE, 9], [301, LIFE, 10]], 0, 4096]],
    "job_claims_ack": [[45, []]],
    "event": [[70, 1, TIME, "a.b", 2, b"", b"hi", 0]],
    "event_for_a_group": [[70, 1, TIME, "a.b", 2, b"", b"hi", 0, b"\x81\x01\x91\xa1g"]],
    "event_with_headers": [[70, 1, TIME, "a.b", 2, b"", b"hi", 0, b"\x81\x02" + HEADERS]],
    "event_request": [[70, 1, TIME, "a.b", 2, b"", b"hi", 0, b"\x81\x03\x07"]],
    "event_answer": [[70, (1 << 62) + 1, 0, "", 0, b"", b"hi", 0, b"\x81\x04\x92\x07\x01"]],
    "event_latest": [[70, 1, TIME, "a.b", 2, b"", b"hi", 0, b"\x81\x05\x07"]],
    "padding": [[77, 0, 0]],
    "next_event": [[76, 1, 300, b"", b"hi"]],
    "next_event_with_extras": [[76, 1, 300, b"", b"hi", 1]],
    "event_gone": [[71, "a.b", 2, 5]],
    "lane_state": [[72, [2000, 1, 1000, 4 << 20, 100, 50, 7]]],
    "lane_mark": [[73, [2000, 1, 100]]],
    "lane_query": [[74, [2000, 1, True, 12]]],
    "lane_query_with_offer": [[74, [2000, 1, False, 0], [1234, 9, LIFE]]],
    "lane_state_with_pool": [[72, [2000, 1, 1000, 4 << 20, 100, 50, 7], True]],
    "reply": [[90, 5, 0, b"", b"hi", 0]],
    "reply_refused": [[90, 5, 4, b"full", b"", 0]],
    "reply_with_reason": [[90, 5, 4, b"full", b"", 0, 2]],
    "call_add_part": [[106, 5, False, 2, 7, [[JOB, "a.b", 4, None, 10, 0, b"", b"hi", 0]]]],
    "call_add_jobs": [
        [
            91,
            5,
            True,
            [
                [JOB, "a.b", 4, None, 10, 0, b"", b"hi", 0],
                [JOB[:15] + b"\x34", "a.b", 9, TIME, 1, 2, PARAMS, b"", 3],
            ],
        ]
    ],
    "call_get_job": [[92, 5, JOB]],
    "call_get_job_results": [[92, 5, JOB, (16 << 20) + 1024]],
    "call_find_jobs": [[93, 5, 3, "a.b", 100]],
    "call_find_newest": [[93, 5, 0, "", 100, True]],
    "call_find_refined": [[93, 5, 0, "", 100, False, 2, QUERY]],
    "call_find_by_credential": [
        [93, 5, 0, "", 100, False, 2, [*QUERY[:13], False, b"jo", b"t", True]]
    ],
    "call_wait_job": [[94, 5, JOB, 1000]],
    "call_wait_job_results": [[94, 5, JOB, 1000, (16 << 20) + 1024]],
    "call_members": [[95, 5]],
    "call_members_of": [[95, 5, TWO]],
    "call_publish": [[96, 5, "a.b", b"", b"hi", 0, 1000, HEADERS, 1, True]],
    "call_subscribe_with_evaluator": [
        [97, 5, 8, ["a.b", True, "", True, 0, 0, "", False, 0, 0], b"@e 80 "]
    ],
    "call_subscribe": [[97, 5, 8, ["a.b", True, "", True, 0, 0, "", False, 0, 0]]],
    "call_unsubscribe": [[98, 5, 8]],
    "client_event": [[99, 8, ONE, EVENT, TIME, 1, "a.b", b"", b"hi", 0, HEADERS]],
    "wait_cause": [[199, 5, b"no"]],
    "wait_cause_advances": [[199, 5, b"", True]],
    "call_on_behalf": [[200, "jo", "client", ["a"], b"\x92\x65\x05"]],
    "client_warning": [[202, 8, b"no"]],
    "large_add": [[203, 5, 9]],
    "replaced_store": [[18, ONE, 1, "a"]],
    "cancel_call": [[201, 5]],
    "client_alive": [[100]],
    "call_hello": [[101, 5]],
    "call_hello_user": [[101, 5, b"a@b"]],
    "call_read_metrics": [[119, 5, TWO]],
    "metrics_body": [[["a_total", 0, 300, "A."], ["b", 1, 7, "B."]]],
    "call_read_queue_metrics": [[149, 5, TWO]],
    "queue_metrics_body": [
        [[["q", True, 1, 2, 3, 4, 5, 6, [7, 8, 9, 10, [1000, 1, *[0] * 13], [1001, 0, 1, *[0] * 12]]]]]
    ],
    "call_read_history": [[128, 5, TWO]],
    "history_body": [[[[300, 1, 2, 3, 4, 5, 6, 7, 8]]]],
    "call_read_queue_history": [[132, 5, TWO, "q"]],
    "queue_history_body": [[30000, [[10000, [[2, 1, [3, 4, 5, 6, 7]]]]]]],
    "call_read_activity": [[129, 5, TWO, True]],
    "activity_body": [[300, [[TWO, 1, 2, 3, 4, 5]], [["a", [4, 5, 6], [1, 2, 3]]], b"\x90", 7]],
    "call_read_report": [[127, 5, TWO]],
    "report_body": [[[["a", 4, 3]], [1000, 10, 100, True], 300, b""]],
    "report_with_move_body": [[[], [0, 0, 0, False], None, b"", b"x", b"e"]],
    "call_read_report_with_probe": [[127, 5, TWO, 2]],
    "report_with_progress_body": [[[], [0, 0, 0, False], None, b"", b"", b"", b"p"]],
    "progress_with_workflows_body": [
        [[], [], None, "", bytes(16), [[["q", 2]], [[TWO, "a", 5, 3, 1, 0]], 0, []]]
    ],
    "wait_of_a_topic_body": [[17, "q", 300, 2, 0, "d", "a", TWO, "e", True]],
    "report_with_inodes_body": [[[["a", 4, 3, True]], [0, 0, 0, False, b"", 0, 100, 7], None, b""]],
    "report_with_stores_body": [
        [[], [0, 0, 0, False], None, *[b""] * 5, False, [TWO], [TWO], [[TWO, "a", "e"]]]
    ],
    "progress_with_syncs_body": [
        [[], [], None, "", bytes(16), [[], [], 0, []], [["t", 2, "e"]], [30, 3] + [0] * 13, 9]
    ],
    "progress_report_body": [[[[1, "a", 300, 2, 4, "d"]], [7], 1000, "r", TWO]],
    "move_report_body": [[TWO, 3, "q", ["s"], "o"]],
    "owners_body": [[[], [], [[TWO, "two", True, 3, 300, True, [["q", 3]], 1000]], []]],
    "hello_with_metrics_body": [[ONE, 1000, "one", "default", "d:2", True, True, True]],
    "hello_with_security_body": [
        [ONE, 1000, "one", "default", "d:2", True, True, True, True, "*", True, "secure", [1000]]
    ],
    "secure_members_body": [[[ONE, "one", "alive", "c:1", 1000, {}, "d:2", 7, 0, None, None, b"secure", b"a"]]],
    "advert_security_body": [[[], b"", 2, False, False, [], b"", b"", b"", ["a", 2]]],
    "advert_release_body": [[[], b"", 2, False, False, [], b"", b"", b"", ["", 0], "0.3.0"]],
    "advert_key_body": [
        [[], b"", 2, False, False, [], b"", b"", b"", ["a", 2], "", [False, bytes(16), False, bytes(16), "", []], 4, b"k" * 32]
    ],
    "call_hello_revocations": [[101, 5, b"", bytes(16), 7]],
    "security_report_body": [[[[b"a", [1, 2]]], "x"]],
    "revocations_digest": [[16, 7, None]],
    "revocations": [[16, 7, [b"r", b"s"]]],
    "call_revoke": [[126, 5, [b"r", b"s"]]],
    "call_add_registration": [[140, 5, b"\x66" * 16, ["a.b", "log", {"file": "x"}]]],
    "reload_body": [["f", "", [["added", "queue", "q", "x"]], 2]],
    "call_read_durable": [[146, 5, b"\x66" * 16, 2, ["a.b", "", {"durable": "x"}], None, True]],
    "call_list_registrations": [[141, 5]],
    "call_retire_daemon": [[130, 5, "b", 7]],
    "call_view_daemon": [[131, 5]],
    "daemon_view_body": [[b"/d", 3, 2, "no"]],
    "call_reload": [[143, 5]],
    "call_preview_reload": [[144, 5]],
    "call_remove_registration": [[142, 5, True, 3]],
    "host_members_body": [
        [
            [ONE, "one", "alive", "c:1", 1000, {"headrace.host": "h"}, "d:2", 7, 0, None, None]
            + [b"plain", b"", b"0.3.0", True, True]
        ]
    ],
    "registration_number_body": [[3]],
    "kept_registrations_body": [[[3, ["a.b", "log", {"file": "x"}], 7, 4, 2, 1, "nope"]]],
    "hello_body": [[ONE, 1000, "one", "default", "d:2", True]],
    "members_body": [[[ONE, "one", "alive", "c:1", 1000, {"k": "v"}, "d:2", 7, 1500, 250, -1500]]],
    "call_registrations": [[105, 5]],
    "registrations_body": [[[7, ["a.b", True, "", True, 0, 0, "", False, 0, 0], 4, 3, 1, 2, 9]]],
    "published_body": [[EVENT, 2, 1]],
    "answers_body": [[[ONE, False, PARAMS, b"hi"]]],
    "jobs_body": [
        [
            [JOB, "a.b", "default", 4, 1, 4, 2, 10, 3, ONE, TWO, TIME, [None, TIME + 1, TIME + 2]]
            + [b"\x2a", b"nope", [b"nope"], None, 300]
        ]
    ],
    "refined_jobs_body": [
        [
            [JOB, "a.b", "q", 6, 0, 4, 1, 10, 1, ONE, TWO, TIME, [None, None, None]]
            + [None, b"nope", [], None, 300]
            + [[ONE, False, None, None, 0, "", "", "", [], None, None]]
            + [[None, [], 0, PARAMS, False, 0, False, None, "", b"h/w"]]
        ],
        [301, 1, False, True],
    ],
    "credential_jobs_body": [
        [
            [JOB, "a.b", "q", 1, 0, 4, 0, 10, 0, ONE, None, TIME, [None, None, None]]
            + [None, b"", [], None, 300]
            + [[ONE, True, None, None, 0, "", "", "", [], None, None, b"", b"jo", b"t"]]
            + [[None, [], 0, PARAMS, False, 0, False, None, ""]]
        ],
        [301, 1, False, False, True],
    ],
    "passed_jobs_body": [[], [301, 0, False, False, False, 200, True, "q"]],
    "unnumbered_jobs_body": [
        [
            [JOB, "a.b", "default", 4, 1, 4, 2, 10, 3, ONE, TWO, TIME, [None, TIME + 1, TIME + 2]]
            + [b"\x2a", b"nope", [b"nope"], None]
        ]
    ],
    "setting_digest": [[120, 0x0123456789ABCDEF, 7, 256, 1]],
    "setting_digest_up_to_date": [[120, 9, 7, 8, 1, True]],
    "setting_digest_written_off": [[120, 0, 0, 0, 5, False, True]],
    "advert_durables_body": [[[], b"", 2, False, False, [], b"", b"", b"\xa1b\x07"]],
    "setting_range": [[121, 3, 7, "a", "c", ["s", 1, ONE, b"\xc3"], [["b", 2, TWO, 257]]]],
    "setting_records": [[122, 3, None, [["b", 2, TWO, b"*"]]]],
    "setting_changes": [[123, [["b", 3, ONE, None]]]],
    "call_change_setting": [[124, 5, b"\x33" * 16, "b", b"*"]],
    "call_read_settings": [[125, 5, "b", True, "b1"]],
    "setting_changed_body": [[7, ONE]],
    "settings_body": [[["b", 2, TWO, b"*"]]],
    "job_report": [[46, 30, 8, 9, 77, 3, [[2, 5, 90], ["hi"], 1, PARAMS, None]]],
    "job_order": [[47, 30, 8, 9, 1, 77, 3, False]],
    "job_report_awaiting": [[46, 30, 8, 9, 77, 0, None, JOB]],
    "job_order_behind": [[47, 30, 8, 9, 0, 0, 0, False, JOB]],
    "job_report_asking": [[46, 30, 8, 9, 77, 0, None, bytes(16), True]],
    "job_report_taking_grants": [[46, 30, 8, 9, 77, 0, None, bytes(16), True, False, 0, True]],
    "job_report_before_kill": [[46, 30, 8, 9, 77, 0, None, bytes(16), False, True, 1000]],
    "job_order_wait": [[47, 30, 8, 9, 0, 77, 0, False, bytes(16), 5000]],
    "job_order_stalled": [[47, 30, 8, 9, 0, 77, 0, False, bytes(16), 0, True]],
    "job_order_kill": [[47, 30, 8, 9, 1, 0, 0, False, bytes(16), 0, False, 1000]],
    "job_recall_urgent": [[48, 1, "q", "", 0, 0, 9, True]],
    "job_recall": [[48, 1, "q", "a.b", 100, 4]],
    "job_news": [[49, 3, PARAMS]],
    "job_terms_granted_body": [
        [True, False, True, 100, 1, 3, 2, 4, "k", b"no", [None, [], 0, None, None], 0, 77, 9]
    ],
    "job_terms_headers_body": [
        [True, False, True, 100, 1, 3, 2, 4, "k", b"no", [None, [], 0, None, None], 0, 0, 0, 0]
        + [b"\x81\xa1a\xa1b"]
    ],
    "job_extras_headers_body": [
        ["", "", "", "", [], 0, 0, 0, 0, 0, 0, None, None, b"", b"\x81\xa1a\xa1b"]
    ],
    "job_terms_body": [[True, False, True, 100, 1, 3, 2, 4, "k", b"no", [None, [], 0, None, None]]],
    "call_change_jobs": [[107, 5, ONE, 4, [30, 31]]],
    "call_change_jobs_kill": [[107, 5, ONE, 0, [30], 0]],
    "call_change_jobs_amend": [[107, 5, ONE, 5, [30], None, 10, True]],
    "call_change_queue": [[108, 5, JOB, 1, "q", PARAMS]],
    "call_view_queues": [[109, 5, 1, ONE, "q"]],
    "stream_open": [[60, 7, "b", 1, 4, [8, [7, 2], [7, 4], 2, [[7, 4, 3]]], 0]],
    "stream_rows": [[61, 7, "b", 8, 2, 3, [7, 4], 7, 0, b"\xc4\x3f" + ROW, 0]],
    "stream_ack": [[62, 7, "b", 8, 1, 9, [7, 4], 100, "", [[7, 4]], [[7, 4, 3]], [True, "no", 2]]],
    "stream_open_lost_jobs": [[60, 7, "/jobs", 1, 4, [8, [7, 2], [7, 4], 2, [[7, 4, 3]], 30, 12], 0]],
    "stream_rows_jobs": [[61, 7, "/jobs", 8, 2, 3, [7, 4], 7, 0, b"x", 0, 30]],
    "stream_rows_moved": [[61, 7, "b", 8, 2, 3, [7, 4], 7, 2, b"", 0, 0, True]],
    "stream_ack_jobs": [[62, 7, "/jobs", 8, 1, 9, [7, 4], 100, "", [], [], None, 30]],
    "call_transact": [[110, 5, False, 1, b"x", 0]],
    "call_transact_follows": [[110, 5, False, 1, b"x", 0, 4]],
    "call_transact_announced": [[110, 5, False, 1, b"x", 0, 0, b"y"]],
    "call_transact_label": [[110, 5, False, 1, b"x", 0, 0, b"", [7, 3, 2, (1 << 64 | 2).to_bytes(16, "big")]]],
    "call_add_label": [[91, 5, False, [], False, 0, False, [7, 3, 2]]],
    "committed_body": [[[[EVENT, 1, 2, True, False], [EVENT, 1, 0, True, True, True]], []]],
    "call_add_follows": [[91, 5, False, [], False, 4]],
    "call_add_joined": [[91, 5, False, [], False, 0, True]],
    "added_refused_body": [[0, [bytes(16)], True, [], True, [[0, 4, "x"]]]],
    "call_declare": [[111, 5]],
    "call_view_outbox": [[112, 5, "b", 2, None, 3, 9]],
    "call_view_outbox_at": [[112, 5, "b", 2, None, 3, 9, ONE]],
    "call_change_outbox_at": [[113, 5, False, 6, "b", None, ONE, 7]],
    "call_forward_outbox": [[113, 5, False, 11, "b", None, ONE, 0, b"c"]],
    "call_replay_outbox": [[113, 5, False, 12, "b", EVENT, ONE, 0, b"", 9]],
    "call_change_outbox": [[113, 5, False, 5, "b", EVENT]],
    "job_fence": [[50, 7, "q"]],
    "call_move_queue": [[114, 5, ONE, "q", TWO, True]],
    "call_cancel_move": [[114, 5, ONE, "q", bytes(16), False, 2]],
    "headway_body": [["w", ONE, 0, 3]],
    "call_resume_workers": [[135, 5, ONE, TWO]],
    "call_find_ids": [[118, 5, ONE, [JOB], True]],
    "call_find_adds": [[155, 5, ONE, [[JOB, "a k", False]]]],
    "found_adds_body": [[[[True, 7, JOB]]]],
    "call_keep_ids": [[156, 5, ONE, [[JOB, 7]]]],
    "found_ids_body": [[[0, 2]]],
    "resumed_workers_body": [[2]],
    "call_hand_over": [[115, 5]],
    "schedule_of_tenant_body": [[DEFINITION, DECLARER, TWO, "t", 8, 7, True, None, 0, False, "c", "d"]],
    "call_change_schedule": [[116, 5, 5, "s", JOB, DECLARER, DEFINITION, [9], TWO, 7, True]],
    "call_move_schedule": [[116, 5, 6, "s", JOB, DECLARER, DEFINITION, [9], TWO, 7, True, ONE]],
    "call_view_schedules": [[117, 5, "s", True]],
    "schedule_body": [[DEFINITION, DECLARER, TWO, "t", 8, 7, True, [DECLARER, 9, True]]],
    "advert_declared_body": [[[], b"", 2, False, False, [], (9).to_bytes(8, "big")]],
    "call_view_outdated": [[117, 5, "s", True, True]],
    "schedule_restarted_body": [[DEFINITION, DECLARER, TWO, "t", 8, 7, False, None, 9]],
    "advert_declared_hashes_body": [
        [[], b"", 2, False, False, [], (9).to_bytes(8, "big"), (3 << 64 | 4).to_bytes(16, "big")]
    ],
    "marks_ask": [[55, 2, 3]],
    "marks_tell": [[56, 2, [MARK], 3, 4, True, 9]],
    "verdicts_body": [{7: bytes.fromhex("b774dcfbbb5d90e3")}],
    "parcel_body": [
        [ONE, 1, "q", 2, [["a u", JOB, 9]], [30]],
        *[30, bytes(3), b"\xc4\x10" + JOB + b"\xa3a.b\xa0\4\0\0\0\xc4\0\1\xc4\1x", b"", b"", b""],
    ],
    "parcel_label_ahead_body": [[ONE, 2, "q", 0, [], [], True]],
    "hold_body": [[ONE, TWO, "q", [[30, True, "k", False]]]],
    "hold_with_key_body": [[ONE, TWO, "q", [[30, False, "", False, 7]]]],
    "order_wait_for_group_body": [[ONE, TWO, 2, ["q"], True, [["q", [7]]], ONE]],
    "order_wait_failing_body": [[ONE, TWO, 2, ["q"], True, [["q", [7, 8], [8]]]]],
    "order_wait_body": [[ONE, TWO, 2, ["q"]]],
    "failing_queue_body": [[[FAILING_QUEUE], [], [], []]],
    "call_add_extras": [[91, 5, False, [[JOB, "a.b", 4, None, 10, 3, b"", b"", 0, EXTRAS]]]],
    "replica_heartbeat": [[17, 0, REPLICA_HEAD, "s", 9, 6, 2, 5, 4]],
    "replica_heartbeat_reply": [[17, 1, REPLICA_HEAD, REPLICA_A, 9, False, True, 5, [7, 4, 3], "t"]],
    "replica_append": [[17, 2, REPLICA_HEAD, 8, 6, 2, 5, 0, False, [sealed(ROWS_ENTRY)]]],
    "replica_append_reply": [[17, 3, REPLICA_HEAD, 8, False, 6, 5, 3]],
    "replica_vote_request": [[17, 4, REPLICA_HEAD, 2, 6, 1]],
    "replica_vote_reply": [[17, 5, REPLICA_HEAD, False, 2, True, TWO]],
    "replica_take_over": [[17, 6, REPLICA_HEAD]],
    "replica_dismissal": [[17, 7, REPLICA_HEAD, 3]],
    "replica_copy_piece": [[17, 8, REPLICA_HEAD, 7, 4, sealed(CONFIG_ENTRY), False, 5]],
    "replica_copy_progress": [[17, 9, REPLICA_HEAD, 7, 4, 3]],
    "replica_heartbeat_with_position": [[17, 0, REPLICA_HEAD, "s", 9, 6, 2, 5, 4, [5, 1, 7, 2, 8]]],
    "replica_heartbeat_reply_with_condition": [
        [17, 1, REPLICA_HEAD, REPLICA_A, 9, False, True, 5, [7, 4, 3], "", [[5, 1, 7, 2, 8], False, [10, True], 11, [TWO]]]
    ],
    "replica_probe": [[17, 10, REPLICA_HEAD, 2, 9, b"p"]],
    "replica_probe_reply": [[17, 11, REPLICA_HEAD, 9, [10, True]]],
    "replica_config_with_terms_body": [[ONE, "s", 1, 0, bytes(16), [], [], [[2, 6, 8]]]],
    "replica_measured_host_body": [[TWO, "h", True, True, False, False, 7, 8, "", 9, 10, [ONE], False, True]],
    "replica_ballot_body": [[REPLICA_A, ONE, b"p", 2, REPLICA_B]],
    "replica_base_body": [[4, 2]],
    "call_view_replica": [[150, 5, ONE]],
    "call_change_replicas": [[151, 5, ONE, 3, "s", [[TWO, "h"]], 1]],
    "replica_view_body": [
        [2, "x", ONE, "s", 3, 1, 4, 6, TWO, False, True, [[TWO, "h", True, False, True, False, 7, 8, "t"]]]
    ],
    "hello_with_owner_body": [
        [ONE, 1000, "one", "default", "d:2", True, True, True, True, "*", True, "secure", [1000], TWO]
    ],
    "hello_with_queues_body": [[ONE, 1000, "one", "default", "d:2", True, True]],
    "hello_with_level_body": [[*GREETING_BEFORE_LEVEL, 4]],
    "hello_of_future_body": [[*GREETING_BEFORE_LEVEL, 300, b"s", True, False, True, False, 0, [], False, False, "x"]],
    "hello_with_set_body": [[*GREETING_BEFORE_LEVEL, 4, b"s", True, False, True, True]],
    "advert_hosts_body": [[*ADVERT_BEFORE_RELEASE, "", [False, ONE, True, TWO, "s", ["h"], {ONE: "h"}]]],
    "advert_written_off_body": [[*ADVERT_BEFORE_RELEASE, "", [*NO_ROLE, {}, True]]],
    "advert_level_body": [[*ADVERT_BEFORE_RELEASE, "0.4.0", NO_ROLE, 4]],
    "advert_of_future_body": [[*ADVERT_BEFORE_RELEASE, "9.0.0", NO_ROLE, 300, b"K" * 32, "x"]],
    "level_members_body": [
        [[ONE, "one", "alive", "c:1", 1000, {}, "d:2", 7, 0, None, None, b"plain", b"", b"0.4.0", False, False, 4]]
    ],
    "advert_role_body": [
        [[], b"", 2, False, False, [], b"", b"", b"", ["", 0], "", [False, ONE, True, TWO, "s", ["h"]]]
    ],
    "workflow_item_body": [{0: [step(0, 1, "r", JOB), step(1, 3, "e"), step(2, 0, "p"), step(1, 0, "q")]}],
    "returned_workflow_item_body": [{1: [step(0, 0, "r")]}],
    "stopping_workflow_item_body": [
        {0: [[0, 4, [bytes(16), "r", 4, None, 10, 6, b"", b"", 0, ONLY_DEADLINE]], step(1, 0, "p")]}
    ],
    "call_read_parts": [[152, 5, ONE, 300, 2, True]],
    "call_read_parts_for_run": [[152, 5, ONE, 300, 0, False, False, True]],
    "parts_page_body": [[4, 3, [SUCCESS, [2, 1, JOB, 7, TIME, b"nope", OTHER_JOB]]]],
    "call_find_waits": [[153, 5, ONE, [WAIT_KEY]]],
    "found_waits_body": [[[[True, 0], [False, 3]]]],
    "call_exchange_facts": [[157, 5, ONE, [FACT], [FACT[0]], FACT[0]]],
    "call_confirm_stops": [[158, 5, ONE, [JOB], 100, True, 0]],
    "call_retry_parents": [[159, 5, ONE, [300], 100]],
    "call_retry_step": [[160, 5, ONE, [300], 9, 2]],
    "call_count_workflow": [[161, 5, ONE, 0, [JOB, WAIT_KEY, "t", 8]]],
    "exchanged_facts_body": [[[[True, [ONE], "no"]], [FACT]]],
    "retry_findings_body": [[0, [], 1, 1, "no", [], False, 0, [], 9, True, False, [JOB]]],
    "call_store_stops": [[158, 5, ONE, [JOB], 0, True, None, True]],
    "confirmed_stops_body": [[[ONE], [], True, "no"]],
    "workflow_counts_body": [[[0, 2], [ONE], ["a"]]],
    "whole_link_body": [[JOB, WAIT_KEY, 2, 1, OTHER_JOB, ERROR_KEY, OTHER_JOB, 9, WAIT_KEY, TIME, [7], JOB]],
    "whole_wait_body": [[WAIT_KEY, 1, 2, True, 0, 0, False, True, True]],
    "call_put_outcomes": [[154, 5, ONE, b"x", 0]],
    "put_outcomes_body": [[[[WAIT_KEY, [SUCCESS]]]]],
    "job_terms_parts_body": [
        [True, False, True, 100, 1, 3, 2, 4, "k", b"no", [None, [], 0, None, None], 0, 0, 0, 3]
    ],
    "workflow_jobs_body": [
        [
            [PART, "a.b", "q", 2, 0, 4, 0, 10, 0, ONE, None, TIME, [None, None, None]]
            + [None, b"", [], None, 300]
            + [[ONE, False, None, None, 0, "", "", "", [], None, None, b"", b"", b"", JOB, OTHER_JOB, [4, 2, 1]]]
            + [[None, [], 0, PARAMS, False, 0, False, None, ""]]
        ],
        [301, 1, False],
    ],
    "part_standing_body": [1024, None, 7, 0],
    "waiting_standing_body": [1536, [WAIT_KEY, 3, 1, True], 7, 0],
    "released_standing_body": [1536, [WAIT_KEY, 3, 1, False, 2, 1], 7, 0],
    "linked_contents_body": [
        *[PART, "a.b", "", 4, 0, 0, 0, b"", 1, b"x", False, bytes(16), "", ""],
        [JOB, WAIT_KEY, 2, 1, OTHER_JOB, ERROR_KEY],
    ],
    "outcome_row_body": [False, [2, 0, PART, 4, TIME, b"\x2a"]],
    "large_outcome_row_body": [True, [2, 0, PART, 4, TIME, b""]],
    "beacon": [["HRB", 1, 0xEBADA5168620C5FE, ONE, b"\x55" * 32, "10.0.0.1", 7420]],
    "user_beacon": [["HRB", 1, 0xEBADA5168620C5FE, ONE, b"\x55" * 32, "127.0.0.1", 7420, 1000]],
}


@pytest.mark.parametrize("name", EXPECTED)
def test_a_vector_reads_as_the_page_says(name: str) -> None:
    assert read_all(vectors()[name]) == EXPECTED[name]


def test_a_frame_of_events_holds_whole_messages_and_says_its_size_in_four_bytes() -> None:
    data = vectors()["event_frame"]
    assert data[:3] == b"\x93\x4b\xc6"
    [[kind, events, lane]] = read_all(data)
    assert kind == 75
    assert read_all(events) == [[70, 1, TIME, "a.b", 2, b"", b"", 0]]
    assert lane == [2000, 1, 100, len(events)]


def test_the_references_to_shared_memory_follow_the_lane_of_their_frame() -> None:
    [[kind, events, lane, references]] = read_all(vectors()["event_frame_with_reference"])
    assert kind == 75
    assert read_all(events) == [[70, 1, TIME, "a.b", 2, b"", b"", 1]]
    assert lane == [2000, 1, 100, len(events)]
    assert references == [[1, 128, 65536, 7]]


def test_each_vector_is_read_here() -> None:
    assert set(vectors()) == {*EXPECTED, "event_frame", "event_frame_with_reference"}


def kinds_of_the_code() -> dict[int, str]:
    text = (ROOT / "core/wire/kinds.h").read_text()
    kinds = {int(number): name for name, number in re.findall(r"^  k(\w+) = (\d+),", text, re.MULTILINE)}
    calls = "".join(header.read_text() for header in ROOT.glob("core/call/**/*calls.h"))
    named = re.findall(r"^struct (\w+) \{[^\n]*\n  static constexpr Kind kKind\{(\d+)\};", calls, re.MULTILINE)
    return kinds | {int(number): "Call" + name for name, number in named}


def test_the_page_lists_the_kinds_of_the_code() -> None:
    page = (ROOT / "docs/internals/protocol.md").read_text()
    table = page.split("## 4. Messages")[1].split("## 5.")[0]
    listed = {int(number): name for number, name in re.findall(r"^\| (\d+) \| (\w+) \|", table, re.MULTILINE)}
    assert listed == kinds_of_the_code()


def test_each_kind_has_a_vector() -> None:
    kinds = {messages[-1][0] for name, messages in EXPECTED.items() if not name.endswith(("_body", "beacon"))}
    assert kinds | {75} == set(kinds_of_the_code())


def test_the_page_says_how_each_kind_looks() -> None:
    page = (ROOT / "docs/internals/protocol.md").read_text()
    for kind in kinds_of_the_code():
        assert re.search(rf"`\[{kind}[,\]]", page), f"no form of kind {kind}"
