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
NO_ROLE = [False, bytes(16), False, bytes(16), "", [], {}, False]
ADVERT_REST = [0, False, False, [], b"", b"", b"", "", 0, "", NO_ROLE, None]
ABOUT = ["one", "c:1", "d:2", {"k": "v"}, True, False, 7, 7]
ALIVE = [0, ONE, [1000, 0], 5, ABOUT]
ROW = EVENT + b"\2" + ONE + bytes(7) + b"\5" + bytes(7) + b"\6\1\xa1a\xc4\4" + PARAMS + b"\xc4\0\xc4\1x"
WINDOW = [1, "default"]
DEFINITION = [["@daily"], "UTC", b"x", 2, 3, 5, 6, None, 0, True]
DECLARER = [2, "f", ONE, "n", "h"]
MARK = ["s", 8, 7, [7, 8, JOB, ONE], [JOB, 4, 8, 9], [1, 2, 3, 4, 5], "no", [7], 6]
EXTRAS = ["q", "k", "u", "t", ["x"], 1, 1, 2, 3, 5, 4, None, None]
REPLICA_A, REPLICA_B = b"\x33" * 16, b"\x44" * 16
REPLICA_HEAD = [ONE, 1, 2, REPLICA_A, REPLICA_B]
ROWS_ENTRY = b"\2\0\xc4\1k\xc4\1v\xc4\1e\xc0"
CONFIG_ENTRY = b"\xc4\x10".join(
    [b"\2\1\x97", ONE + b"\xa1s\1\2", TWO + b"\x91\x94", TWO + b"\xa1h", REPLICA_A + b"\xc3\x91", ONE]
)

PART, WAIT_KEY, ERROR_KEY, OTHER_JOB = JOB[:15] + b"\x34", b"\x55" * 16, b"\x66" * 16, b"\x77" * 16
ONLY_DEADLINE = ["", "", "", "", [], 0, 0, 0, 0, 0, 0, None, None, b"", b"", TIME]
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
    "frame": [[1, 0xEBADA5168620C5FE, ONE, 1000, TWO, 2000, 7, "0.7.0"], [101, 5]],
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
    "leaf_view": [[27, 9, [[ALIVE, 2, b"a"]], 6, []]],
    "leaf_view_retired": [[27, 9, [], 6, [ONE]]],
    "advert_get": [[13, TWO, 2000, 4, 0, "c:1", False]],
    "advert": [[14, TWO, 2000, 5, 0, 1, b"\x01\x02\x03"]],
    "advert_edits": [[15, TWO, 2000, 6, 0x0123456789ABCDEF, [[5, b"\x93\x01\x00\xc4\x01x"]]]],
    "registrations_latest": [[3, [["a.b", 0, "", "", 7]]]],
    "advert_body": [[[[1, "work", 2, False, False, ""]], b"\x92\x03\x92\x92\xa3a.b\x00\x92\xa3a.b\x01", *ADVERT_REST]],
    "advert_can_kill_body": [[[[1, "work", 2, True, False, ""]], b"", *ADVERT_REST]],
    "advert_topic_list_body": [[[[1, topic, 2, False, False, ""] for topic in ("a.*", "b")], b"", *ADVERT_REST]],
    "announce": [[20, WINDOW, [5, 2000, 2, 16, 12, 3, 64, True]]],
    "window_state": [[21, WINDOW, [2000, 2, 1000, 16, 9, 3, 5, 1 | 4, [1, 5, 1, 2, 8, 2]]]],
    "window_state_short": [[21, WINDOW, [2000, 2, 1000, 16, 9, 3, 0, 2]]],
    "mark": [[22, WINDOW, [6, 2000, 2, 16, 12, 3, 0, False]]],
    "window_over": [[23, WINDOW, [2000, [1, 3, 2, 2, 1, 1]]]],
    "blob": [[30, 3, 2, 5, b"cde"]],
    "job_item": [
        [40, WINDOW, [5, 2000, 2, 16, 12, 3, 64, False], LIFE, 9, 300, JOB, "a.b", 2, 3, PARAMS, b"hi", 0,
         5, b"", 9, True]
    ],
    "job_done_handed_back": [[41, LIFE, 9, 300, 4, b"", b"", 5000, b"", 0, 0, b"", 0]],
    "job_done": [[41, LIFE, 9, 300, 0, b"\x2a", b"", None, b"", 0, 0, b"", 0]],
    "job_done_failed": [[41, LIFE, 9, 300, 1, b"", b"nope", 5000, b"", 0, 0, b"", 0]],
    "job_done_traceback": [[41, LIFE, 9, 300, 2, b"", b"nope", None, b"at", 0, 0, b"", 0]],
    "job_done_large": [[41, LIFE, 9, 300, 0, b"", b"", None, b"", 7, 0, b"", 0]],
    "job_done_long_delay": [[41, LIFE, 9, 300, 1, b"", b"", 2**32, b"", 0, 5, b"", 0]],
    "job_done_cannot_run": [[41, LIFE, 9, 300, 3, b"", b"nope", None, b"", 0, 5, b"", 0, True, False]],
    "job_done_ack": [[42, LIFE, [9, 10], [11]]],
    "job_hand_back": [[43, [[300, LIFE, 9]], True]],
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
    "setting_digest": [[120, 0x0123456789ABCDEF, 7, 256, 1, True, False]],
    "setting_digest_written_off": [[120, 0, 0, 0, 5, False, True]],
    "setting_range": [[121, 3, 7, "a", "c", ["s", 1, ONE, b"\xc3"], [["b", 2, TWO, 257]]]],
    "setting_records": [[122, 3, None, [["b", 2, TWO, b"*"]]]],
    "setting_changes": [[123, [["b", 3, ONE, None]]]],
    "job_report": [[46, 30, 8, 9, 77, 3, [[2, 5, 90], ["hi"], 1, PARAMS, None]]],
    "job_order": [[47, 30, 8, 9, 1, 77, 3, False]],
    "job_report_awaiting": [[46, 30, 8, 9, 77, 0, None, JOB]],
    "job_order_behind": [[47, 30, 8, 9, 0, 0, 0, False, JOB]],
    "job_report_asking": [[46, 30, 8, 9, 77, 0, None, bytes(16), True]],
    "job_report_fenced": [[46, 30, 8, 9, 77, 0, None, bytes(16), True, False, 0, True]],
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
    "stream_open": [[60, 7, "b", 1, 4, [8, [7, 2], [7, 4], 2, [[7, 4, 3]], 0, 0], 0]],
    "stream_rows": [[61, 7, "b", 8, 2, 3, [7, 4], 7, 0, b"\xc4\x3f" + ROW, 0, 0, False]],
    "stream_ack": [[62, 7, "b", 8, 1, 9, [7, 4], 100, "", [[7, 4]], [[7, 4, 3]], [True, "no", 2], 0]],
    "stream_open_lost_jobs": [[60, 7, "/jobs", 1, 4, [8, [7, 2], [7, 4], 2, [[7, 4, 3]], 30, 12], 0]],
    "stream_rows_jobs": [[61, 7, "/jobs", 8, 2, 3, [7, 4], 7, 0, b"x", 0, 30, False]],
    "stream_rows_moved": [[61, 7, "b", 8, 2, 3, [7, 4], 7, 2, b"", 0, 0, True]],
    "stream_ack_jobs": [[62, 7, "/jobs", 8, 1, 9, [7, 4], 100, "", [], [], None, 30]],
    "job_fence": [[50, 7, "q"]],
    "schedule_of_tenant_body": [[DEFINITION, DECLARER, TWO, "t", 8, 7, True, None, 0, False, "c", "d"]],
    "schedule_body": [[DEFINITION, DECLARER, TWO, "t", 8, 7, True, [DECLARER, 9, True]]],
    "schedule_restarted_body": [[DEFINITION, DECLARER, TWO, "t", 8, 7, False, None, 9]],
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
    "call_add_extras": [[91, 5, False, [[JOB, "a.b", 4, None, 10, 3, b"", b"", 0, EXTRAS]]]],
    "replica_heartbeat": [[17, 0, REPLICA_HEAD, "s", 9, 6, 2, 5, 4, [5, 1, 7, 2, 8]]],
    "replica_heartbeat_reply": [
        [17, 1, REPLICA_HEAD, REPLICA_A, 9, False, True, 5, [7, 4, 3], ""]
        + [[[5, 1, 7, 2, 8], False, [10, True], 11, [TWO], False]]
    ],
    "replica_append": [[17, 2, REPLICA_HEAD, 8, 6, 2, 5, 0, False, [sealed(ROWS_ENTRY)]]],
    "replica_append_reply": [[17, 3, REPLICA_HEAD, 8, False, 6, 5, 3]],
    "replica_vote_request": [[17, 4, REPLICA_HEAD, 2, 6, 1]],
    "replica_vote_reply": [[17, 5, REPLICA_HEAD, False, 2, True, TWO]],
    "replica_take_over": [[17, 6, REPLICA_HEAD]],
    "replica_dismissal": [[17, 7, REPLICA_HEAD, 3]],
    "replica_copy_piece": [[17, 8, REPLICA_HEAD, 7, 4, sealed(CONFIG_ENTRY), False, 5]],
    "replica_copy_progress": [[17, 9, REPLICA_HEAD, 7, 4, 3]],
    "replica_probe": [[17, 10, REPLICA_HEAD, 2, 9, b"p"]],
    "replica_probe_reply": [[17, 11, REPLICA_HEAD, 9, [10, True]]],
    "replica_config_with_terms_body": [[ONE, "s", 1, 0, bytes(16), [], [], [[2, 6, 8]]]],
    "replica_ballot_body": [[REPLICA_A, ONE, b"p", 2, REPLICA_B]],
    "replica_base_body": [[4, 2]],
    "workflow_item_body": [{0: [step(0, 1, "r", JOB), step(1, 3, "e"), step(2, 0, "p"), step(1, 0, "q")]}],
    "returned_workflow_item_body": [{1: [step(0, 0, "r")]}],
    "stopping_workflow_item_body": [
        {0: [[0, 4, [bytes(16), "r", 4, None, 10, 6, b"", b"", 0, ONLY_DEADLINE]], step(1, 0, "p")]}
    ],
    "whole_link_body": [[JOB, WAIT_KEY, 2, 1, OTHER_JOB, ERROR_KEY, OTHER_JOB, 9, WAIT_KEY, TIME, [7], JOB]],
    "whole_wait_body": [[WAIT_KEY, 1, 2, True, 0, 0, False, True, True]],
    "put_outcomes_body": [[[[WAIT_KEY, [SUCCESS]]]]],
    "job_terms_parts_body": [
        [True, False, True, 100, 1, 3, 2, 4, "k", b"no", [None, [], 0, None, None], 0, 0, 0, 3]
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
    "user_beacon": [["HRB", 1, 0xEBADA5168620C5FE, ONE, b"\x55" * 32, "127.0.0.1", 7420, 1000, True, True, False]],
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


def test_each_vector_is_well_formed_and_is_compared_with_the_code() -> None:
    tests = "".join(file.read_text() for file in ROOT.glob("tests/golden/*.cc"))
    for name, data in vectors().items():
        assert read_all(data), name
        assert f'"{name}"' in tests, name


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
    messages = [data for name, data in vectors().items() if not name.endswith(("_body", "beacon"))]
    assert {read_all(data)[-1][0] for data in messages} == set(kinds_of_the_code())


def test_the_page_says_how_each_kind_looks_except_for_calls() -> None:
    page = (ROOT / "docs/internals/protocol.md").read_text()
    for kind, name in kinds_of_the_code().items():
        assert name.startswith("Call") or re.search(rf"`\[{kind}[,\]]", page), f"no form of kind {kind}"
