using Cluster.Server.Api.Access;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Joining;
using Cluster.Server.Api.Slots;
using Cluster.Server.Api.Status;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Control.Keys;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Control.Status;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Documents;
using Cluster.Server.Sqlite;
using static Cluster.Server.Api.OpenApi.ApiBody;
using static Cluster.Server.Api.OpenApi.ApiField;

namespace Cluster.Server.Api.OpenApi;

/// <summary>Describes the rows of <see cref="NodeApi"/>. It stands apart, so that a start does not load the replies' types.</summary>
internal static class ApiOperations
{
    public static readonly ApiField[] PathParameters =
    [
        Text("slot", "A replication slot."), Text("database", "A SQLite database."), Text("bucket", "A bucket."),
        Text("id", "A document's _id: 24 hex digits, an integer or a text."), Number("level", "A level of compaction, from 0 to 9."),
        Number("txid", "The file's last transaction."), Number("part", "A part of the file, from 0."),
    ];

    private static readonly ApiField OneShard = Number("shard", "Only this shard. The default is all.");
    private static readonly ApiField OneNode = Text("node", "Its name. The default is the one that answers.");
    private static readonly ApiField Generation = Number("generation", "A generation of the archive from before a recovery.");
    private static readonly ApiField MaxBytes = Number("maxBytes", "The bytes of log that a slot may retain.");
    private static readonly ApiField MaxRecords = Number("maxRecords", "The records that a slot may retain.");
    private static readonly ApiField MaxIdle = Number("maxIdle", "The seconds that its consumer may be away.");

    private static readonly ApiField[] Element =
    [
        Text("op", "What happened, such as set, hset or lpop."), Number("db", "The database."), Text("key", "The key."),
        new("args", "array", "The arguments, as strings."), Flag("base64", "The key and the arguments are in Base64."),
        Text("table", "The table of a row."), Text("collection", "The collection of a document."),
        new("primaryKey", "array", "The names of a row's key columns."), new("old", "object", "The row or document before the change."),
        new("new", "object", "The row or document after it."), Text("sql", "The statement of a change of the schema."),
        Text("reason", "Why a flush discards rows or documents.", "start", "import", "schema", "too-large", "unlisted", "drop"),
        Number("time", "µs since 1970; absent in a copy."), Flag("more", "The atomic write has further changes."),
        Text("cursor", "In place of a change: the end of a batch."), Flag("copying", "With a cursor: the copy is not complete."),
        Number("behind", "With a cursor: the records still to come."), Flag("end", "The last line of a stream with until=now."),
        Text("error", "In place of a change: why the stream ends."),
        Text("code", "With an error: its kind.", "unavailable", "gap", "other-history", "no-slot", "invalid"),
    ];

    /// <exception cref="InvalidOperationException">The row has no description.</exception>
    public static ApiOperation Describe(string method, string path) => $"{method} {path}" switch
    {
        "GET /health/live" => new("probeLive", "200 if the process answers", PlainText),
        "GET /health/ready" => new("probeReady", "200 if every shard has a leader and this node's replicas work", PlainText),
        "GET /health/serving" => new("probeServing", "200 if this node has caught up and is not cut off", PlainText),
        "GET /health/replicated" => new("probeReplicated", "200 if all replicas are in place and in service", PlainText),
        "GET /health/stoppable" => new("probeStoppable", "200 if every shard commits without this node", PlainText),
        "GET /health/readable" => new("probeReadable", "200 if this node can answer READONLY reads", PlainText),
        "GET /metrics" => new("getMetrics", "This node's metrics in Prometheus's format", PlainText),
        "GET /api/openapi.json" => new("getOpenApi", "This document", Json),
        "GET /api/session" => new("getSession", "The caller's user and rights", Of<SessionDocument>()),
        "POST /api/session" => new("signIn", "Trade a password for a token", Of<SessionDocument>()) { Request = Of<SignInRequest>() },
        "DELETE /api/session" => new("signOut", "End the token's session", Of<SessionDocument>()),
        "GET /api/ports" => new("getPorts", "This node's ports and their TLS", Of<PortsDocument>()),
        "GET /api/shared-config" => new(
            "getSharedConfig", "Which stored users and settings this node has", Of<SharedConfigState>(),
            Number("epoch", "First wait for those of this topology.")),
        "GET /api/config" => new(
            "getConfig", "The settings that belong to the cluster, and its users", Of<ConfigDocument>(),
            Text("with", "KEY=VALUE, also repeated: warn as if that were set.")),
        "POST /api/config/trial" => new("trySettings", "Try settings on this node, as the asked node does", Of<SettingTrialDocument>())
        {
            Request = Of<SettingTrialRequest>(),
        },
        "GET /api/restart" => new("getRestart", "Whether a node may restart, or is back", Of<RestartDocument>(), OneNode),
        "POST /api/restart" => new(
            "restartNode", "Restart a node if it gets its permit now", Of<RestartDocument>(), OneNode,
            Text("process", "From the GET. `trial` only tries the next program, and any other restarts nothing.").Required()),
        "POST /api/join/token" => new(
            "createToken", "A token with which nodes join", Of<TokenDocument>(), Number("seconds", "Its lifetime, by default 3600.")),
        "GET /api/join/authority" => new("getAuthority", "The certificate authority of the nodes", Of<AuthorityDocument>()),
        "POST /api/join" => new("join", "Trade a token for all that a node needs", Of<JoinDocument>()) { Request = Of<JoinRequest>() },
        "GET /api/rotations" => new("getRotations", "The rotations of keys, and what they wait for", Of<KeysDocument>()),
        "POST /api/rotations" => new("rotate", "Begin or finish a rotation", Of<KeysDocument>()) { Request = Of<RotationRequest>() },
        "POST /api/rotations/cancellation" => new("cancelRotation", "Return to the old authority", Of<KeysDocument>()),
        "POST /api/rotations/trial" => new("tryCredentials", "Try credentials of the archive on this node", Of<CredentialsTrial>())
        {
            Request = Of<CredentialsTrialRequest>(),
        },
        "POST /api/advice/dismissal" => new(
            "dismiss", "End advice about keys", Of<KeysDocument>(), Text("topics", "As the advice names them, with commas.").Required()),
        "GET /replication" => new("getReplicationAlias", "The same as /api/replication", Of<ReplicationDocument>()),
        "GET /api/replication" => new("getReplication", "Replicas and links as this node knows them", Of<ReplicationDocument>()),
        "GET /api/status" => new("getStatus", "The cluster's nodes, shards and alarms", Of<ClusterStatus>()),
        "GET /api/topology" => new(
            "getTopology", "The cluster map", Of<TopologyDocument>(),
            Number("after", "First wait for an epoch above this one."), Number("wait", "For how many seconds, at most 30.")),

        "GET /api/archive" => new("getArchive", "What each node has archived", Of<ArchiveDocument>()),
        "POST /api/archive/snapshot" => new("orderSnapshots", "Order a snapshot of each shard", Of<ArchiveDocument>()),
        "POST /api/archive/key" => new("changeArchiveKey", "Get the challenge for a new key, or answer it", Of<ArchiveKeyDocument>())
        {
            Request = Of<ArchiveKeyRequest>(),
        },
        "POST /api/archive/move" => new("moveArchive", "Take the next step of a move to another store", Of<ArchiveMoveDocument>())
        {
            Request = Of<ArchiveMoveRequest>(),
        },
        "GET /api/archive/points" => new("getRestorePoints", "The times that can be restored", Of<PointsDocument>(), Generation),
        "GET /api/archive/verify" => new("verifyArchive", "Read and check the whole archive", Of<VerificationDocument>(), Generation),
        "GET /api/archive/plan" => new(
            "planRestore", "What a restore would read", Of<PlanDocument>(), Generation,
            Text("time", "The target, such as 2027-01-31T12:00:00Z. The default is the latest state."), Text("lsn", "Or SHARD:LSN."),
            Flag("only-shard", "With lsn: only that shard goes back."),
            Text("if-uncertain", "What to take if a clock was wrong at that time.", "earlier", "later", "stamped")),

        "GET /api/feeds/{slot}" => new(
            "streamFeed", "Stream a copy and the changes of all shards", Lines with { Fields = Element },
            Text("cursor", "Continue after it."),
            Text("from", "Where to begin without a cursor. The default is copy, or a consumer or archiver slot's position.", "copy", "now"),
            Text("until", "End after the writes that were acknowledged before the request.", "now"),
            Text("documents", "The default is json. With bson, a document is the Base64 of its bytes.", "json", "bson")),
        "PUT /api/feeds/{slot}" => new(
            "confirmFeed", "Release the changes through a cursor", Of(Flag("confirmed", "Always true.").Required()),
            Text("cursor", "One that the consumer has stored.").Required()),
        "GET /api/slots" => new(
            "listSlots", "The replication slots", Json with { Records = [typeof(SlotList), typeof(SlotHistoryDocument)] },
            Text("view", "Return their history and the default limits instead.", "history")),
        "PUT /api/slots" => new(
            "setSlotLimits", "Set the default limits; 0 means none", Of<SlotHistoryDocument>(), MaxBytes.Required(), MaxRecords, MaxIdle),
        "POST /api/slots/{slot}" => OnSlot(
            "createSlot", "Create a slot",
            Text("kind", "The default is elements.", "elements", "edits", "consumer", "archiver", "keys", "sqlite", "bucket"),
            Text("prefix", "What the keys begin with."), Number("db", "The database of those keys."),
            Text("source", "The database or bucket."), Text("only", "One of its tables or collections. It may be repeated."),
            Number("from", "The first LSN that a consumer or archiver slot needs."), MaxBytes, MaxRecords, MaxIdle),
        "PUT /api/slots/{slot}" => OnSlot(
            "advanceSlot", "Acknowledge changes", Number("through", "The last LSN that is no longer needed.").Required(),
            Flag("now", "Store the position at once.")),
        "DELETE /api/slots/{slot}" => OnSlot("dropSlot", "Drop a slot"),

        "GET /api/sqlite" => new(
            "listDatabases", "This node's SQLite databases", Of<DatabaseList>(), Flag("rights", "Add which the caller may use.")),
        "GET /api/sqlite/{database}" => new(
            "getDatabase", "Its writer and files", Of<DatabaseDocument>(), Number("txid", "First wait until the replica file has it.")),
        "DELETE /api/sqlite/{database}" => new(
            "deleteDatabase", "Delete a database", Of(Number("deletedBytes", "The size of its log.").Required())),
        "PUT /api/sqlite/{database}" => new("createDatabase", "Create it unless it exists", Of(Flag("created", "It is new.").Required()))
        {
            MayCreate = true,
        },
        "GET /api/sqlite/{database}/v2" => new("probeHrana2", "Shows that the node speaks Hrana 2", PlainText),
        "GET /api/sqlite/{database}/v3" => new("probeHrana3", "Shows that the node speaks Hrana 3", PlainText),
        "POST /api/sqlite/{database}/v1/execute" => new("runSql1", "Run a statement of Hrana 1", Json) { Request = Json },
        "POST /api/sqlite/{database}/v1/batch" => new("runSqlBatch1", "Run a batch of Hrana 1", Json) { Request = Json },
        "POST /api/sqlite/{database}/v2/pipeline" => new("runSql2", "Run a pipeline of Hrana 2", Json) { Request = Json },
        "POST /api/sqlite/{database}/v3/pipeline" => new("runSql", "Run a pipeline of Hrana 3", Json) { Request = Json },
        "POST /api/sqlite/{database}/v3/cursor" => new("runSqlCursor", "Run a batch of Hrana 3", Lines) { Request = Json },
        "GET /api/sqlite/{database}/replica" => new("checkReplica", "Whether the replica file has every acknowledged commit", PlainText),
        "GET /api/sqlite/{database}/presence" => new(
            "holdPresence", "Wait 5 s, and end the client's transactions if it disconnects", PlainText,
            Text("client", "The UUID in the client's sessions.").Required(),
            Text("notice", "The UUID that a client which lives abandons after a disconnection.").Required()),
        "GET /api/sqlite/{database}/ltx/{level}" => new(
            "listLtxFiles", "The LTX files of a level", Of<LevelDocument>(), Number("after", "Only those after this transaction.")),
        "GET /api/sqlite/{database}/ltx/{level}/{txid}/{part}" => new("getLtxPart", "A part of a file", new("application/octet-stream")),

        var row => BucketOperations.Describe(method, path) ?? ConsoleOperations.Describe(row)
            ?? throw new InvalidOperationException($"describe {row} in ApiOperations"),
    };

    private static ApiOperation OnSlot(string id, string summary, params ApiField[] query) =>
        new(id, summary, Of<SlotOutcome>(), [OneShard, .. query]) { Conflict = Of<SlotOutcome>() };
}
