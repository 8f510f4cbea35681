"""An application whose tasks use `app.client`, a queue, a schedule and a failure hook."""

from pathlib import Path

import headrace

app = headrace.App("farm", queues={"farm.slow": {"concurrency": 1}})


@app.task(max_attempts=1)
def use_client() -> dict:
    with app.client.subscribe("farm.news") as news:
        app.client.publish("farm.news", {"number": 7})
        heard = news.next(60).params["number"]
    return {
        "heard": heard,
        "reply": app.client.request("farm.double", {"number": 4}, timeout=60).params["number"],
        "durable": type(app.client.publish("farm.kept", durable=True, require=0)).__name__,
        "stores": [member.name for member in app.client.members() if member.has_store],
        "part": nothing.using(now=True).enqueue().result(60),
    }


@app.task(queue="farm.mail")
def mail() -> None:
    pass


@app.task(schedule="0 3 * * *")
def nothing() -> str:
    return "done"


@app.task(max_attempts=1)
def fail() -> None:
    raise ValueError("no good")


@app.on_failure
def note_failure(failure: headrace.TaskFailure) -> None:
    Path("failed").write_text(failure.topic)
