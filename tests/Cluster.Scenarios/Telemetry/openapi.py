"""Validates a node's OpenAPI document, then calls its operations and validates each request and reply against it."""
import json
import sys
from http.client import HTTPConnection
from urllib.parse import urlencode
from uuid import uuid4

import jsonschema
from openapi_spec_validator import validate

names = {"slot": "s", "database": "app", "bucket": "b", "id": "1", "level": 0}
headers = {"Authorization": "Bearer " + sys.argv[2], "Content-Type": "application/json"}

def send(method, target, body=None):
    connection = HTTPConnection("127.0.0.1", int(sys.argv[1]))
    connection.request(method, target, None if body is None else json.dumps(body), headers)
    return connection.getresponse()

def check(value, media):
    jsonschema.validate(value, media["schema"] | {"components": document["components"]})

def call(name, body=None, status=200, **query):
    method, path, operation = operations[name]
    called.add(name)
    declared = {one["name"]: one for one in operation["parameters"] if one["in"] == "query"}
    assert {key for key, one in declared.items() if one["required"]} <= query.keys() <= declared.keys(), name
    if body is not None:
        check(body, operation["requestBody"]["content"]["application/json"])
    reply = send(method.upper(), path.format(**names) + "?" + urlencode(query), body)
    assert reply.status == status, (name, reply.status, reply.read())
    described = operation["responses"].get(str(status), operation["responses"]["default"])
    kind = reply.headers.get_content_type()
    media = described["content"][kind]
    value = json.loads(reply.readline() if "ndjson" in kind else reply.read()) if "json" in kind else reply.read().decode("latin-1")
    check(value, media)
    return value

document = json.load(send("GET", "/api/openapi.json"))
validate(document)
operations = {one["operationId"]: (method, path, one) for path, item in document["paths"].items() for method, one in item.items()}
called = set()

call("createSlot", kind="consumer")
call("advanceSlot", through=1)
call("setSlotLimits", maxBytes=1 << 30)
call("listSlots")
call("listSlots", view="history")
names["slot"] = "elements"
call("createSlot", kind="elements")
call("confirmFeed", cursor=call("streamFeed", until="now", **{"from": "now"})["cursor"])
call("dropSlot")
names["slot"] = "s"
call("checkReplica")
assert call("holdPresence", client=uuid4(), notice=uuid4()) == "present\n"
names |= {"txid": call("listLtxFiles")["files"][0]["maxTxid"], "part": 0}
call("getLtxPart")  # before a compaction removes it
call("runSql", {"requests": [{"type": "close"}]})
call("runSql1", {"stmt": {"sql": "SELECT 1"}})
call("runSqlBatch1", {"batch": {"steps": []}})
call("runSql2", {"requests": [{"type": "close"}]})
call("runSqlCursor", {"batch": {"steps": []}})
call("createIndex", {"fields": "a", "unique": False, "sparse": True})
call("putDocument", {"a": 1})
call("postDocuments", [{"a": 2}])
call("insertDocuments", {"documents": [{"a": 3}]})
call("replaceDocument", {"id": 4, "document": {"a": 4}, "upsert": True})
call("updateDocuments", {"filter": {"a": 4}, "update": {"a": 5}, "expect": 1})
call("deleteDocuments", {"filter": {"a": 5}, "limit": 1})
call("updateDocuments", {"filter": {"a": 6}, "update": {"$inc": {"n": 1}}, "upsert": True, "hint": "a"})
assert call("findAndModify", {"filter": {"a": 6}, "update": {"$inc": {"n": 1}}, "new": True})["document"]["n"] == 2
assert call("getDistinctValues", {"field": "n"}) == call("getDistinctValuesByUrl", field="n") == {"values": [2]}
call("setExpiry", {"field": "at", "seconds": 60})
call("runTransaction", {"commands": [{"command": "insert", "documents": [{}]}]})
call("dropIndex", {"fields": "a"})
names["bucket"] = "store"
assert call("postDocuments", {"a": 1}, collection="Order")["ids"] == [1]
assert call("getBucket")["collections"] == ["Order"]
assert call("dropCollection", {"collection": "Order"})["existed"]
names["bucket"] = "b"
call("findDocumentsByUrl", filter='{"a": 1}', sort="-a", pick="a", local="true")
call("runCommands", {"commands": ["SET k v", "MGET k"]})
call("runCommands", {"commands": ["SET k v"], "watch": "k", "expect": [{"command": "GET k", "reply": "v"}]})
assert call("listKeys", count=1000)["keys"] == call("listKeys", key="k")["keys"]
call("getValue", key="k")
while not (archived := call("findKeyChanges", key="k")["changes"]):
    pass
call("getPastValue", key="k", lsn=archived[0]["lsn"])
call("restoreKey", key="k", lsn=archived[0]["lsn"], replace="true")
assert call("previewCommands", {"commands": ["GET k", "FLUSHDB", "CONFIG SET archive.keep-for 14d", "CLUSTER DRAIN one"]})["effects"]
assert call("checkCommands", {"commands": ["GET k"]})["allowed"] == [True]
span = call("findMistakes", keys="k", db=0)["found"]["undo"]
preview = call("previewUndo", keys="k", db=0, **span)
assert preview["lines"] and call("undo", {"conflicts": preview["conflicts"]}, keys="k", db=0, **span)["lines"]
call("restartNodes", node="none", status=400)
call("probeStoppable", status=503)
assert not call("restartNode", node="one", process="earlier")["isRestarting"]
call("previewDrain", node="one")
call("runCommands", {"commands": [r'JOURNAL.APPEND journal:j:{18} 0 a 1 1 0 "\x00\x00\x00\x00\x01\x01\x00x"']})
assert call("listJournals")["journals"] and call("listPersistenceIds", journal="j")["ids"]
assert call("listEvents", journal="j", id="a")["events"]
call("dropJournal", journal="j")
call("drainNode", node="one", status=400)
call("endDrain", node="one")
call("transferShard", shard=0, node="one")
call("getOverview", seconds=86400, step=300)
call("replaceNode", node="one", status=400)
call("forgetNode", node="one", status=400)
wish = {"goal": "whole", "subject": 1, "rate": "1MiB"}
call("reshard", move=call("previewReshard", **wish)["move"], force="true", **wish)
call("cancelReshard", move=1, status=400)
call("createToken", seconds=60, status=404)
call("getAuthority", status=404)
call("rotate", {"kind": "secret"}, status=400)
call("cancelRotation", status=400)
call("dismiss", topics="secret")
call("changeArchiveKey", {"recipient": ""}, status=400)
call("moveArchive", {"to": ""}, status=400)
call("trySettings", {"id": "00000000-0000-0000-0000-000000000001", "values": {}})
call("tryCredentials", {"url": "", "keys": {"accessKey": "a", "secretKey": "b"}})
call("join", {"token": ""}, status=404)
headers["Authorization"] = "Bearer " + call("signIn", {"user": "", "password": sys.argv[2]})["token"]

# All others need no arguments.
last = ["deleteDocument", "deleteDatabase", "deleteBucket", "dropSlot", "signOut"]
for name in sorted(operations.keys() - called - set(last)) + last:
    call(name, {} if "requestBody" in operations[name][2] else None)
print("valid")
