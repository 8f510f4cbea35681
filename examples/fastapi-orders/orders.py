# A web shop that saves an order and enqueues its invoice in one commit.
from uuid import UUID

import headrace
from fastapi import FastAPI, HTTPException
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

app = headrace.App("orders")
api = FastAPI()
Session = sessionmaker(create_engine("sqlite:///orders.db"))

# A larger application creates these tables in a migration.
with Session.begin() as setup:
    setup.execute(text("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, cents INTEGER)"))
    headrace.outbox.create(setup)


@app.task
def make_invoice(order: int) -> str:
    with Session() as session:
        cents = session.scalar(text("SELECT cents FROM orders WHERE id = :id"), {"id": order})
    return f"invoice for order {order}: {cents} cents"


@api.post("/orders")
def place_order(cents: int) -> dict[str, str]:
    with Session.begin() as session:  # A crash leaves both the order and its job, or neither.
        insert = text("INSERT INTO orders (cents) VALUES (:cents) RETURNING id")
        order: int = session.scalar(insert, {"cents": cents})
        return {"job": make_invoice.using(db=session).enqueue(order).id}


@api.get("/jobs/{id}")
def job_status(id: UUID) -> headrace.TaskInfo:
    try:
        with Session() as session:
            return app.job(id, db=session).info()
    except headrace.NotFound:
        raise HTTPException(404) from None
