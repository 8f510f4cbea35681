"""The journals of the replica tests: their format, a writer and a reader. Nothing here checks them.

HEADRACE_JOURNALS names a directory for the journals. Each cluster gets a new subdirectory, named
after its first test. Without the variable, the journals are in the test's temporary directory.

Each process appends to its own file, one JSON object a line. Every record has `what`, its kind, and
`at`, the seconds on the machine's monotonic clock, which all processes share. A call is recorded
before it is made, and an answer after it has arrived. IDs are strings of 32 hex digits.

producer-node.jsonl, producer-client.jsonl
    The first producer is a node without a store. The second is a client of the hosts. Neither is
    ever killed, and neither repeats a failed call.

    call     stream, n, key   The producer is about to make call number `n` of `stream`.
    ack      stream, n, id, existed
                              The call has returned the ID of the job or event. `existed` says that
                              the job is an earlier one. It is null for an event.
    result   stream, n, id, result
                              The producer has waited for the job, and was given this result.
    error    stream, n, during, error
                              The "call", or the wait for its "result", has raised this error.
    idle                      The producer has paused, and none of its calls or waits is open.

    `n` counts from 0 in each stream, in the order of the calls. The job or event has the topic
    `load.STREAM` and the parameter `n`. `key` is the job's deduplication key, or null. Streams:

    plain    Jobs from the node, many calls at once. Each has its own key, which is held for a day.
    again    Like `plain` and with the topic `load.plain`, but with the key of an acknowledged job.
    client   Like `plain`, but from the client, and one call at a time.
    ordered  Jobs from the node for an `ordered` cluster queue whose home is the set. Many calls are
             open at once.
    event    Durable events from the node, one call at a time.

    A schedule in the set adds a job with the topic `load.tick` for every second, with
    `catch_up="all"` and `overlap="allow"`. It runs until the cluster ends.

worker-1.jsonl, worker-2.jsonl
    Nodes without a store, which are never killed. Their handlers never fail.

    begin    id, topic, n, due, run
                              A handler has begun the job `id`. `run` is a new random string. `due`
                              is the scheduled time of a tick in seconds since 1970, and else null.
                              `n` is null for a tick.
    end      id, run          The handler is about to return the result {"run": run}.

subscriber.jsonl
    A node with its own store, which is never killed. Its durable registration exists before the
    first event is published.

    event    id, n            The callback has received this event.

operator.jsonl
    The test itself.

    fault    fault, host      The test is about to do this to the host. A "kill" in the test that
                              deletes disks always hits the host last seen as the primary.
    killed   host             The host's process has ended.
    healthy  primary, term    The set has reported that all its hosts are in order.
    dump                      The producers are idle, the subscriber has had time to receive all
                              events, and the test is about to write final-jobs.jsonl.

final-jobs.jsonl
    The set's jobs with a topic below `load`, read after the last `dump` record. This file alone is
    replaced, not appended to. Ticks that were added at about that time may be unfinished or absent.

    job      id, topic, n, due, key, state, result, deliveries, owner
                              `owner` is the ID of the node that stores the job.
    set      id               The ID of the set's node. This is the last record.
"""

import json
import os
import time


class Journal:
    """Appends records to a file. Any thread may write."""

    def __init__(self, folder, name):
        self.file = os.open(f"{folder}/{name}.jsonl", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)

    def write(self, what, **fields):
        line = json.dumps({"what": what, "at": time.monotonic(), **fields})
        os.write(self.file, f"{line}\n".encode())

    def close(self):
        os.close(self.file)


class Reader:
    """Follows the journals in a directory while they grow."""

    def __init__(self, folder, pattern="*.jsonl"):
        self.folder, self.pattern = folder, pattern
        self.offsets = {}

    def new_records(self):
        """Yields the records since the last call, each with its journal's name as `by`."""
        for path in sorted(self.folder.glob(self.pattern)):
            with path.open("rb") as file:
                file.seek(self.offsets.setdefault(path, 0))
                for line in file:
                    if not line.endswith(b"\n"):
                        break
                    self.offsets[path] += len(line)
                    yield {**json.loads(line), "by": path.stem}
