# The task that the script enqueues.
from pathlib import Path

import headrace

app = headrace.App("usage")


@app.task
def measure(folder: str) -> int:
    size = sum(file.stat().st_size for file in Path(folder).rglob("*") if file.is_file())
    print(f"{folder} holds {size} bytes", flush=True)
    return size
