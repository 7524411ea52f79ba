"""A stand-in for the parts of EC2 and DynamoDB that ParallelCluster calls, on 127.0.0.1:4566.

A machine is machine.sh in a PID namespace. It boots once DynamoDB names its node, and is lost if its process dies. In the
current directory, the file "capacity" has the number of machines that can exist, "broken" makes new ones hang while they
boot, and machines/NODE has the process ID of each node's machine.
"""

import datetime
import http.server
import json
import pathlib
import subprocess
import urllib.parse

BOOT = pathlib.Path(__file__).with_name("machine.sh")
machines = {}
launched = 0


class Machine:
    def __init__(self):
        global launched
        launched += 1
        self.id, self.address = f"i-{launched:08x}", f"192.0.2.{launched}"
        self.time = datetime.datetime.now(datetime.timezone.utc).isoformat()
        self.process = self.file = None
        machines[self.id] = self

    def boot(self, node):
        argv = ["sleep", "infinity"] if pathlib.Path("broken").exists() else ["bash", BOOT, node, self.id]
        self.process = subprocess.Popen(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", *argv])
        self.file = pathlib.Path("machines", node)
        self.file.write_text(f"{self.process.pid}\n")

    def terminate(self):
        del machines[self.id]
        if self.process:
            self.process.kill()
            self.process.wait()
            if all(other.file != self.file for other in machines.values()):
                self.file.unlink()

    def xml(self):
        return (
            f"<item><instanceId>{self.id}</instanceId><launchTime>{self.time}</launchTime><networkInterfaceSet/>"
            f"<privateIpAddress>{self.address}</privateIpAddress><privateDnsName>{self.id}.internal</privateDnsName></item>"
        )


def instances(some):
    return "<instancesSet>" + "".join(machine.xml() for machine in some) + "</instancesSet>"


def error(code):
    return 400, f"<Errors><Error><Code>{code}</Code><Message>{code}</Message></Error></Errors>"


def ec2(query):
    match query["Action"]:
        case "RunInstances":
            count = min(int(query["MaxCount"]), int(pathlib.Path("capacity").read_text()) - len(machines))
            if count < int(query["MinCount"]):
                return error("InsufficientInstanceCapacity")
            return 200, instances([Machine() for _ in range(count)])
        case "DescribeInstances":
            return 200, f"<reservationSet><item>{instances(machines.values())}</item></reservationSet>"
        case "DescribeInstanceStatus":
            return 200, "<instanceStatusSet/>"
        case "TerminateInstances":
            for key, value in query.items():
                if key.startswith("InstanceId.") and value in machines:
                    machines[value].terminate()
            return 200, ""
    return error("InvalidAction")


def dynamodb(request):
    for writes in request["RequestItems"].values():
        for write in writes:
            item = write["PutRequest"]["Item"]
            machines[item["InstanceId"]["S"]].boot(item["Id"]["S"])
    return {"UnprocessedItems": {}}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        for machine in list(machines.values()):
            if machine.process and machine.process.poll() is not None:
                machine.terminate()
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.headers["X-Amz-Target"]:
            status, answer = 200, json.dumps(dynamodb(json.loads(body)))
        else:
            status, answer = ec2(dict(urllib.parse.parse_qsl(body)))
            answer = f"<Response>{answer}</Response>"
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer.encode())


http.server.HTTPServer(("127.0.0.1", 4566), Handler).serve_forever()
