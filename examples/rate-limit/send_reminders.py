"""Adds five text messages at once, and prints when each was sent."""

import headrace

CUSTOMERS = [101, 102, 103, 104, 105]

with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:
    # add_many() stores all jobs or none, so a crash cannot leave half of the customers out.
    jobs = node.jobs.add_many(
        {"topic": "sms.send", "params": {"customer": customer, "text": "Your parcel is ready."}}
        for customer in CUSTOMERS
    )
    for customer, job in zip(CUSTOMERS, jobs, strict=True):
        print(customer, job.result().isoformat(timespec="milliseconds"))
