"""Counts the words of each text that a producer sends, until you press Ctrl-C."""

import headrace


def count_words(job: headrace.RunningJob) -> int:
    # A job can run again after a crash. That is harmless here, because counting changes nothing.
    try:
        text = bytes(job.payload).decode()
    except UnicodeDecodeError as error:
        # Other exceptions cause a retry, but no retry can repair this payload.
        raise headrace.Cancel("the file is not UTF-8 text") from error
    print("counting", job.params["name"])
    return len(text.split())


with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:
    node.consume("text.count", count_words)
    print("waiting for jobs")
    node.run()
