"""An HTTP proxy before one node, which can lose an answer or hold a request back."""

import http.client
import http.server
import json
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = (self.command, self.path, body, dict(self.headers))
        proxy = self.server
        proxy.seen.append(request)
        is_hit = proxy.faults and self.command == proxy.faults[0][0]
        fault = proxy.faults.pop(0)[1] if is_hit else None
        if fault == "hold":
            return proxy.held.append(request)
        status, headers, answer = (200, [], json.dumps(fault).encode()) \
            if isinstance(fault, dict) else proxy.deliver(request)
        if isinstance(fault, dict) and "error" in fault:
            status = 429 if fault["error"].get("reason") == "rate_limited" else 503
        if fault == "lose":
            return None
        if fault == "504":
            return self.send_error(504)
        self.send_response_only(status)
        for name, value in headers:
            if name == "Coterie-Session" and fault in ("no token", "half token"):
                if fault == "half token":
                    self.send_header(name, value.rpartition(".")[0])
            elif name not in ("Transfer-Encoding", "Connection"):
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass


class FaultyProxy(http.server.ThreadingHTTPServer):
    """Each entry of `faults`, such as ("PUT", "lose"), hits the next request with that method.
    A dict in place of the word is the answer, and the node gets nothing."""

    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), Handler)
        self.node = node
        self.address = f"127.0.0.1:{self.server_port}"
        self.faults, self.held, self.seen = [], [], []
        threading.Thread(target=self.serve_forever, args=[0.02]).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def deliver(self, request):
        connection = http.client.HTTPConnection(self.node, timeout=60)
        try:
            connection.request(*request)
            answer = connection.getresponse()
            return answer.status, answer.getheaders(), answer.read()
        finally:
            connection.close()
