"""Answers requests for the stock of an item, until you press Ctrl-C."""

import headrace

STOCK = {"bolt": 1200, "nut": 850}

with headrace.Node() as node:
    # You can start several copies. Each request goes to only one member of the group.
    @node.on("stock.check", group="stock")
    def check(request: headrace.Event) -> None:
        # An exception here would reach the caller as headrace.RequestFailed.
        request.reply({"count": STOCK.get(request.params["item"], 0)})

    print("waiting for requests")
    node.run()
