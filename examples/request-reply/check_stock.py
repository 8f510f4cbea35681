"""Asks the stock service about each item on the command line."""

import sys

import headrace

with headrace.Node() as node:
    try:
        # A new node needs a moment to discover the service. Until then, a request would fail.
        node.wait_listener("stock.check")
        for item in sys.argv[1:]:
            reply = node.request("stock.check", {"item": item})
            print(f"{item}: {reply.params['count']} in stock")
    except (headrace.NotFound, headrace.Timeout):
        # A request is not stored or sent again. Use a job for work that must not be lost.
        sys.exit("the stock service does not answer")
    except headrace.RequestFailed as error:
        sys.exit(f"the stock service failed: {error}")
