using Cluster.Server.Http.ConsoleRoutes;
using Cluster.Server.Http.Health;
using Cluster.Server.Http.Journals;
using Cluster.Server.Http.Overview;
using static Cluster.Server.Http.OpenApi.ApiBody;
using static Cluster.Server.Http.OpenApi.ApiField;

namespace Cluster.Server.Http.OpenApi;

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

    public static ApiOperation? Describe(string row) => row switch
    {
        "GET /api/overview" => new(
            "getOverview", "Health, load, shards, alarms and events", Of<OverviewDocument>(),
            Number("seconds", "How far back the samples go, up to 300. The default is only the newest.")),
        "GET /api/load" => new("getLoad", "Commands, hot keys, clients and slow log of each node", Of<LoadDocument>()),
        "GET /api/load/large-keys" => new("findLargeKeys", "Search for the largest keys, for up to 3 s", Of<LargeKeysDocument>()),
        "GET /api/keys" => new(
            "listKeys", "A page of the keys that the caller may read", Of<KeyListDocument>(),
            Database, Text("match", "A glob pattern."), Text("type", "Only keys of this type."), Cursor),
        "GET /api/keys/value" => new("getValue", "A part of a key's value", Of<ValueDocument>(), Database, Key.Required(), Cursor),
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
            Flag("keep-copies", "Refuse if a shard would lose a copy.")),
        "DELETE /api/drain" => new("endDrain", "Let a node serve again", Of<CommandReply>(), NodeName),
        "POST /api/transfer" => new(
            "transferShard", "Make a node the leader of a shard", Of<CommandReply>(), Number("shard", "The shard.").Required(), NodeName),
        _ => null,
    };
}
