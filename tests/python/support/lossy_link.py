"""A TCP relay between a client and a node, which can lose the node's answers."""

import contextlib
import socket
import threading


class LossyLink:
    """Only the answers and the small calls pass the relay. Adds go straight to the node."""

    def __init__(self, node: str) -> None:
        self.loses_answers = False
        self._node = "127.0.0.1", int(node.rpartition(":")[2])
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._sockets: list[socket.socket] = []
        self.endpoint = f"tcp://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def reset(self) -> None:
        """Breaks the connections. Later connections lose nothing."""
        broken, self._sockets = self._sockets, []
        for one in broken:
            with one, contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
        self.loses_answers = False

    def close(self) -> None:
        self._sockets.insert(0, self._listener)
        self.reset()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near = self._listener.accept()[0]
                try:
                    far = socket.create_connection(self._node)
                except OSError:
                    near.close()
                    continue
                self._sockets += near, far
                for way in (near, far, False), (far, near, True):
                    threading.Thread(target=self._copy, args=way, daemon=True).start()

    def _copy(self, source: socket.socket, target: socket.socket, answers: bool) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if not (answers and self.loses_answers):
                    target.sendall(data)
