"""The calendar against cronsim, and its zones against Python's zoneinfo.

cronsim does as Debian's cron, which is not quite our rule where clocks are changed. It leaves out
the times in a gap if a line has `*` as minute, takes every line with seconds for a periodic one,
and does not take `0/1` or `0-23` for `*`. `model` judges those: a clock that is read minute by
minute.

HEADRACE_ROUNDS: how many times the usual number of random lines. HEADRACE_SEED: which.
"""

import functools
import itertools
import os
import pathlib
import random
import shutil
import subprocess
import time
import zoneinfo
from datetime import datetime, timezone
from zoneinfo import ZoneInfo

import pytest
from cronsim import CronSim, CronSimError

DRIVER = pathlib.Path(os.environ.get("HEADRACE_BIN", "build/release/bin")) / "calendar_driver"
ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "1"))
SEED = int(os.environ.get("HEADRACE_SEED", "1"))
HOUR, DAY, YEAR = 3600, 86_400, 365 * 86_400
ZONES = sorted(zoneinfo.available_timezones() - {"localtime"})
MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]
AS_DEBIAN = [
    *(f"{minute} {hour} * * *" for hour in (23, 0, 1, 2, 3) for minute in (0, 30)),
    *("15,45 0-4 * * *", "50 2,3 * * sun", "0 * * * *", "*/20 * * * *", "30 */2 * * *"),
    "*/15 0-6 * * *",
]
NOT_AS_DEBIAN = [
    *("*/20 2 * * *", "*/15 0-3,23 * * *", "0 30 1,2 * * *", "0 10 * * * sat"),
    *("0 0 0/1 * * *", "30 0-23 * * *", "0 0/20 1,2 * * *", "30 0/2 * * *", "*/10 0-6 * * *"),
]


def new_year(year):
    return int(datetime(year, 1, 1, tzinfo=timezone.utc).timestamp())


def offset(zone, at):
    return int(datetime.fromtimestamp(at, ZoneInfo(zone)).utcoffset().total_seconds())


@functools.cache
def changes(zone, begin, end):
    """The first second of each new offset."""
    found = []
    for week in range(begin, end, 7 * DAY):
        low, high = week, week + 7 * DAY
        if offset(zone, low) != offset(zone, high):
            while high - low > 1:
                middle = (low + high) // 2
                same = offset(zone, middle) == offset(zone, low)
                low, high = (middle, high) if same else (low, middle)
            found.append(high)
    return found


def ask(questions, **environment):
    """For each (zone, time, count, when) its numbers, or the text of a refusal."""
    done = subprocess.run(
        [DRIVER],
        input="".join(" ".join(map(str, question)) + "\n" for question in questions),
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, done.stderr) == (0, "")
    lines = done.stdout.splitlines()
    return [line if line.startswith("!") else list(map(int, line.split())) for line in lines]


def check(cases):
    """Each is (zone, line, start, the times behind it): asked forwards, and back from the last."""
    questions, wanted = [], []
    for zone, line, start, times in cases:
        if times:
            questions += [(zone, start, len(times), line), (zone, times[-1], -len(times), line)]
            wanted += [times, times[::-1]]
    assert questions
    for question, got, want in zip(questions, ask(questions), wanted, strict=True):
        assert got == want, question
    lines, zones = ({question[i] for question in questions} for i in (3, 0))
    print(f"{len(lines)} lines, {len(zones)} zones, {sum(map(len, wanted)) // 2} times")


def by_cronsim(zone, line, start, end, most=None):
    found = (
        int(at.timestamp()) for at in CronSim(line, datetime.fromtimestamp(start, ZoneInfo(zone)))
    )
    # It gives an instant once for each reading that falls on it, also those that are past.
    each_once = (at for at, _ in itertools.groupby(found) if at > start)
    return list(itertools.islice(itertools.takewhile(lambda at: at <= end, each_once), most))


def is_periodic(line):
    minute, hour = line.split()[-5:-3]
    parsed = CronSim(f"{minute} {hour} * * *", datetime(2027, 1, 1))
    has_all = len(parsed.minutes) == 60 or len(parsed.hours) == 24
    return has_all or any(field.startswith(("*", "0/")) for field in (minute, hour))


@functools.cache
def model(line, change, before, after):
    """The times of a line, on whole minutes, within a day of a change between two offsets."""
    readings = set(by_cronsim("UTC", line, change - 2 * DAY, change + 2 * DAY))
    names_hour = not line.split()[-4].startswith("*")
    periodic = is_periodic(line)
    times, latest = [], change - DAY + before
    for at in range(change - DAY + 60, change + DAY + 1, 60):
        reading = at + (before if at < change else after)
        first_shown = names_hour and not readings.isdisjoint(range(latest + 60, reading + 1, 60))
        if first_shown or (periodic and reading in readings):
            times.append(at)
        latest = max(latest, reading)
    return times


def around(zone, change, lines):
    """Cases by the model, also from the middle of what comes twice."""
    for line in lines:
        times = model(line, change, offset(zone, change - 1), offset(zone, change))
        yield zone, line, change - DAY, times
        for start in (change - 30, change - 1, change + 601):
            yield zone, line, start, [at for at in times if at > start][:2]


def random_field(rng, least, most, names=(), specials=()):
    def value(number):
        named = number - least < len(names) and rng.random() < 0.5
        return names[number - least] if named else str(number)

    def item():
        low, high = sorted(rng.randint(least, most) for _ in range(2))
        step = rng.randint(1, (most - least) // 2)
        span = f"{value(low)}-{value(high)}"
        return rng.choice(
            [value(low), value(high), span, f"{span}/{step}", f"{low}/{step}", *specials]
        )

    kind = rng.random()
    if kind < 0.4:
        return "*" if kind < 0.25 else f"*/{rng.randint(1, most)}"
    return ",".join(item() for _ in range(rng.choice([1, 1, 2, 3])))


def random_line(rng):
    weekdays = [f"{rng.randint(0, 7)}L", f"{rng.choice(WEEKDAYS)}#{rng.randint(1, 5)}"]
    fields = [(0, 59), (0, 23), (1, 31, (), ["L"]), (1, 12, MONTHS), (0, 7, WEEKDAYS, weekdays)]
    return " ".join(random_field(rng, *field) for field in fields)


def never_fires(line):
    try:
        return next(CronSim(line, datetime(2027, 1, 1)), None) is None
    except CronSimError:
        return True


def test_random_lines_give_what_cronsim_gives_over_five_years():
    rng, cases, never = random.Random(SEED), [], []
    begin, end = new_year(2027), new_year(2032)
    for _ in range(400 * ROUNDS):
        line = random_line(rng)
        hour = line.split()[1]
        zone = rng.choice(["Europe/Berlin", "America/New_York", "Australia/Adelaide"])
        if rng.random() < 0.3:
            line = f"{random_field(rng, 0, 59)} {line}"
        if (is_periodic(line) or len(line.split()) == 6) and hour[0] != "*" or rng.random() < 0.3:
            zone = rng.choice(["UTC", "Asia/Kathmandu"])
        if never_fires(line):
            never.append((zone, begin, 1, line))
            continue
        cases.append((zone, line, begin, by_cronsim(zone, line, begin, end, 100)))
        starts = [rng.randrange(begin, end) for _ in range(10)]
        for start in starts + [at - rng.randrange(3 * HOUR) for at in changes(zone, begin, end)]:
            cases.append((zone, line, start, by_cronsim(zone, line, start, end, 5)))
    check(cases)
    assert all("never fire" in answer for answer in ask(never))


def coming_changes():
    now = int(time.time()) // DAY * DAY
    return [(zone, change) for zone in ZONES for change in changes(zone, now, now + YEAR)]


def test_each_change_of_the_coming_year_is_as_cronsim_has_it():
    cases, known = [], {}  # most zones change as others do
    for (zone, change), line in itertools.product(coming_changes(), AS_DEBIAN):
        key = (line, change, offset(zone, change - 1), offset(zone, change))
        if key not in known:
            known[key] = by_cronsim(zone, line, change - DAY, change + DAY)
        cases.append((zone, line, change - DAY, known[key]))
    check(cases)


def test_each_change_of_the_coming_year_is_as_the_model_has_it():
    lines = AS_DEBIAN + NOT_AS_DEBIAN
    check(case for zone, change in coming_changes() for case in around(zone, change, lines))


@pytest.mark.parametrize(
    ("zone", "year"),
    [
        ("Australia/Lord_Howe", 2027),  # half an hour
        ("Pacific/Chatham", 2027),  # at 02:45
        ("Antarctica/Troll", 2027),  # two hours
        ("America/Sao_Paulo", 2018),  # at midnight
        ("America/St_Johns", 2006),  # at 00:01, back into the day before
        ("Pacific/Apia", 2011),  # a day left out
        ("Pacific/Kwajalein", 1969),  # 23 hours twice
        ("Europe/Berlin", 2040),
        ("America/Santiago", 9998),
    ],
)
def test_odd_changes_are_as_the_model_has_them(zone, year):
    rng = random.Random(SEED)
    clocks = (random_line(rng).split()[:2] for _ in range(10 * ROUNDS))
    lines = AS_DEBIAN + NOT_AS_DEBIAN + [f"{minute} {hour} * * *" for minute, hour in clocks]
    found = changes(zone, new_year(year), new_year(year + 1))
    check(case for change in found for case in around(zone, change, lines))


@pytest.mark.parametrize("files", ["installed", "slim"])
def test_periods_of_all_zones_are_those_of_zoneinfo(files, tmp_path):
    environment = {}
    if files == "slim":
        zic = shutil.which("zic", path=f"{os.defpath}:/usr/sbin")
        source = pathlib.Path("/usr/share/zoneinfo/tzdata.zi")
        if not zic or not source.exists():
            pytest.skip("needs zic and tzdata.zi")
        subprocess.run([zic, "-b", "slim", "-d", tmp_path, source], check=True)
        environment["TZDIR"] = str(tmp_path)
    years = (2027, 2038, 2040, 2437, 2438, 2838, 9998)
    times = [new_year(year) + day * DAY for year in years for day in (10, 100, 190, 320)]
    questions = [(zone, at, 0) for zone in ZONES for at in times]
    for (zone, at, _), (begin, end, got) in zip(
        questions, ask(questions, **environment), strict=True
    ):
        assert begin <= at < end, (zone, at)
        for inside in (max(begin, at - YEAR), at, min(end - 1, at + YEAR)):
            assert offset(zone, inside) == got, (zone, inside)


def test_utc_needs_no_database(tmp_path):
    utc, berlin = ask(
        [(zone, 0, 1, "@daily") for zone in ("UTC", "Europe/Berlin")], TZDIR=str(tmp_path / "none")
    )
    assert utc == [DAY]
    assert "install tzdata" in berlin


def test_a_database_without_the_older_names_says_which_package_has_them(tmp_path):
    (tmp_path / "Japan").write_bytes(pathlib.Path("/usr/share/zoneinfo/Asia/Tokyo").read_bytes())
    (answer,) = ask([("Asia/Calcutta", 0, 1, "@daily")], TZDIR=str(tmp_path))
    assert "install tzdata-legacy" in answer
