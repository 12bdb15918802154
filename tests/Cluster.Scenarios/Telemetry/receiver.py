"""An OTLP receiver on loopback. It prints its HTTP and gRPC ports, and answers a line with all it has of that signal, as JSON."""
import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import grpc
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

requests = {"traces": ExportTraceServiceRequest, "metrics": ExportMetricsServiceRequest, "logs": ExportLogsServiceRequest}
received = {signal: [] for signal in requests}


def take(signal, body):
    resources, scopes, items = {
        "traces": ("resource_spans", "scope_spans", "spans"),
        "metrics": ("resource_metrics", "scope_metrics", "metrics"),
        "logs": ("resource_logs", "scope_logs", "log_records"),
    }[signal]
    for one in getattr(requests[signal].FromString(body), resources):
        node = next(tag.value.string_value for tag in one.resource.attributes if tag.key == "service.instance.id")
        received[signal] += [MessageToDict(item) | {"node": node} for scope in getattr(one, scopes) for item in getattr(scope, items)]
    return b""


class Http(BaseHTTPRequestHandler):
    def do_POST(self):
        take(self.path.removeprefix("/v1/"), self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200)
        self.end_headers()


class Grpc(grpc.GenericRpcHandler):
    def service(self, call):
        signal = next(name for name, request in requests.items() if request.DESCRIPTOR.file.package in call.method)
        return grpc.unary_unary_rpc_method_handler(lambda body, _: take(signal, body))


http = ThreadingHTTPServer(("127.0.0.1", 0), Http)
threading.Thread(target=http.serve_forever, daemon=True).start()
rpc = grpc.server(ThreadPoolExecutor(1), [Grpc()])
port = rpc.add_insecure_port("127.0.0.1:0")
rpc.start()
print(http.server_port, port, flush=True)
for line in sys.stdin:
    print(json.dumps(list(received[line.strip()])), flush=True)
