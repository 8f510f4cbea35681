import time

import headrace

app = headrace.App("shop")


@app.task
def make_invoice(order: int, seconds: float = 0) -> str:
    time.sleep(seconds)
    return f"invoice-{order}.pdf"
