using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Journals;
using Cluster.Server.Api.Overview;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Control.Health;
using static Cluster.Server.Api.OpenApi.ApiBody;
using static Cluster.Server.Api.OpenApi.ApiField;

namespace Cluster.Server.Api.OpenApi;

/// <summary>Describes the rows of <see cref="ConsoleApi"/>.</summary>
internal static class ConsoleOperations
{
    private static readonly ApiField Database = Number("db", "The database. The default is 0.");
    private static readonly ApiField Key = Text("key", @"A key, with the escapes \\, \n, \r, \t and \xHH. Replies use them too.");
    private static readonly ApiField Cursor = Text("cursor", "The field next of the reply before.");
    private static readonly ApiField Journal = Text("journal", "A journal's name.").Required();
    private static readonly ApiField NodeName = Text("node", "A node's name or id.").Required();
    private static readonly ApiField Record = Number("lsn", "The state after this record of the key's shard.").Required();
    private static readonly ApiField RecordShard = Number("shard", "The record's shard. The default is the one that has the key now.");
    private static readonly ApiField Move = Number("move", "The number of the move, from its preview or its progress.").Required();
    private static readonly ApiField Goal = Text("goal", "As for `cluster reshard`.", ReshardEndpoint.Goals).Required();
    private static readonly ApiField Subject = Number("subject", "The goal's number of shards, shard or database.").Required();
    private static readonly ApiField Rate = Text("rate", "The limit of the copy per second, such as 20MiB.");
    private static readonly ApiField Since = Number("since", "The start, in µs since 1970."), Until = Number("until", "The end.");
    private static readonly ApiField[] Data =
    [
        Text("keys", "A glob pattern. Give this, bucket, sqlite or journal."), Number("db", "With keys. The default is all."),
        Text("bucket", "A bucket's name."), Text("collection", "With bucket."), Text("sqlite", "A database's name."),
        Text("table", "With sqlite, also repeated."), Text("journal", "A journal's name."), Text("actor", "With journal."),
    ];
    private static readonly ApiField[] UndoFields =
        [.. Data, Since.Required(), Until.Required(), Text("if-uncertain", "As the search has returned it.")];

    public static ApiOperation? Describe(string row) => row switch
    {
        "GET /api/overview" => new(
            "getOverview", "Health, load, shards, alarms and events", Of<OverviewDocument>(),
            Number("seconds", "How far back the samples go, up to 300, 3600 or 86400 by the step. The default is only the newest."),
            Number("step", "The seconds of one sample: 2, which is the default, 30 or 300.")),
        "GET /api/diagnosis" => new("getDiagnosis", "Each node's metrics, replicas and settings", Of<DiagnosisDocument>()),
        "GET /api/load" => new("getLoad", "Commands, hot keys, clients and slow log of each node", Of<LoadDocument>()),
        "GET /api/load/large-keys" => new("findLargeKeys", "Search for the largest keys, for up to 3 s", Of<LargeKeysDocument>()),
        "GET /api/keys" => new(
            "listKeys", "A page of the keys that the caller may read", Of<KeyListDocument>(),
            Database, Text("match", "A glob pattern."), Text("type", "Only keys of this type."), Cursor,
            Number("count", "About how many keys, from 100 to 1000."), Text("key", "Only this key, without a scan.")),
        "GET /api/keys/value" => new("getValue", "A part of a key's value", Of<ValueDocument>(), Database, Key.Required(), Cursor,
            Text("find", "Only the elements that contain this text. A part may be empty although more follow.")),
        "GET /api/journals" => new("listJournals", "The journals that the caller may read", Of<JournalsDocument>()),
        "DELETE /api/journals" => new("dropJournal", "Delete all of a journal", Of<CommandReply>(), Journal),
        "GET /api/journals/ids" => new("listPersistenceIds", "A page of a journal's ids", Of<JournalIdsDocument>(), Journal, Cursor),
        "GET /api/journals/events" => new(
            "listEvents", "A page of an id's events", Of<JournalEventsDocument>(),
            Journal, Text("id", "A persistence id, with the escapes of a key.").Required(), Number("from", "The first sequence number.")),
        "POST /api/commands" => new("runCommands", "Run Redis commands as the caller", Of<CommandsDocument>(), Database)
        {
            Request = Of<CommandsRequest>(),
        },
        "POST /api/commands/effects" => new(
            "previewCommands", "What the commands that change the cluster would do", Of<CommandEffectsDocument>(), Database)
        {
            Request = Of<CommandsRequest>(),
        },
        "POST /api/commands/rights" => new("checkCommands", "Which commands the caller may run", Of<CommandRightsDocument>(), Database)
        {
            Request = Of<CommandsRequest>(),
        },
        "GET /api/archive/find" => new("findMistakes", "Run `archive find`", Of<MistakesDocument>(), [.. Data, Since, Until]),
        "GET /api/archive/undo" => new("previewUndo", "Run `archive undo --dry-run`", Of<UndoDocument>(), UndoFields),
        "POST /api/archive/undo" => new("undo", "Run `archive undo` as the caller", Of<UndoDocument>(), UndoFields)
        {
            Request = Of<UndoRequest>(),
        },
        "POST /api/restart/roll" => new(
            "restartNodes", "Run `cluster restart`", Of<RollDocument>(), Text("node", "A node's name, also repeated.").Required()),
        "GET /api/archive/changes" => new(
            "findKeyChanges", "The archived changes of a key, or without one all deletions", Of<KeyChangesDocument>(), Database, Key,
            Number("seconds", "The length of the period. The default is all."), Number("until", "Its end, in seconds since 1970.")),
        "GET /api/archive/value" => new("getPastValue", "The start of a past value", Of<ValueDocument>(),
            Database, Key.Required(), Record, RecordShard),
        "POST /api/archive/restore-key" => new(
            "restoreKey", "Give a key a past value", Of<CommandReply>(),
            Database, Key.Required(), Record, RecordShard, Flag("replace", "Also if it exists now.")),
        "GET /api/drain" => new("previewDrain", "What a drain of a node would cost", Of<DrainCost>(), NodeName),
        "POST /api/drain" => new(
            "drainNode", "Begin to empty a node", Of<CommandReply>(), NodeName,
            Flag("lose-copies", "Drain even if a shard would lose a copy.")),
        "DELETE /api/drain" => new("endDrain", "Let a node serve again", Of<CommandReply>(), NodeName),
        "POST /api/transfer" => new(
            "transferShard", "Make a node the leader of a shard", Of<CommandReply>(), Number("shard", "The shard.").Required(), NodeName),
        "POST /api/replace" => new("replaceNode", "Re-create the replicas of an unreachable node", Of<CommandReply>(), NodeName),
        "POST /api/forget" => new("forgetNode", "Remove an empty node for good", Of<CommandReply>(), NodeName),
        "GET /api/reshard" => new("previewReshard", "What a resharding would move", Of<ReshardPreview>(), Goal, Subject, Rate),
        "POST /api/reshard" => new(
            "reshard", "Begin a resharding", Of<CommandReply>(), Goal, Subject, Move, Rate,
            Flag("force", "Go on although a client's command would get CROSSSLOT.")),
        "DELETE /api/reshard" => new("cancelReshard", "Cancel a resharding, unless it is sealed", Of<CommandReply>(), Move),
        _ => null,
    };
}
