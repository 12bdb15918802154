using Cluster.Archive.Restore;
using Cluster.Commands.Execution;
using Cluster.Server.Api.Recovery;
using Cluster.Shards.PubSub;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Levels;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>
/// Learns from the records after a mistake what was written since. Comparing values would miss a write of an equal value, and an element
/// that came and went again.
/// </summary>
/// <param name="after">The keys as the mistake has left them.</param>
internal sealed class LaterWrites(TouchedKeys touched, PastKeys after)
{
    private readonly Dictionary<byte[], KeyTrace>[] _traces =
        [.. Enumerable.Range(0, Databases.CountMax).Select(_ => new Dictionary<byte[], KeyTrace>(NameComparer.Instance))];

    private readonly HashSet<int> _flushed = [];

    public LaterChange Of(int database, byte[] name) =>
        _flushed.Contains(database) ? LaterChange.Flushed : _traces[database].GetValueOrDefault(name)?.Change ?? LaterChange.None;

    /// <summary>Those that records without marks may have replaced unseen.</summary>
    public List<LaterChange> Doubtful() =>
    [
        .. from traces in _traces from trace in traces.Values
        where trace is { MayHideReplacement: true, Change: { IsWritten: true, IsReplaced: false } } select trace.Change,
    ];

    public void Take(in RecordView record)
    {
        _flushed.UnionWith(TouchedKeys.FlushedBy(record));
        if (record.Kind != RecordKind.Keys) return;
        RecordPages? pages = null;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            // The keys of a flushed database are deleted in the background, and are then in no database.
            if (SpaceKeys.IsHidden(operation.Key) || operation.Database >= Databases.CountMax) continue;
            if (!touched.MayHave(SpaceKeys.NameOf(operation.Key))) continue;
            byte[] name = SpaceKeys.NameOf(operation.Key).ToArray();
            var trace = TraceOf(operation.Database, name, record.Timestamp);
            if (operation.Kind != KeyOperationKind.Put)
            {
                trace.Deleted();
                continue;
            }

            bool isString = KeyTags.TypeOf(operation.Tag) == KeyType.String;
            if (!isString) pages ??= new RecordPages(record);
            trace.Put(new StoredValue(isString ? [] : operation.Value.ToArray(), operation.Tag, operation.ExpiresAt), pages);
            if (!isString && pages!.Replaces(name)) trace.Replaced();
        }
    }

    private KeyTrace TraceOf(int database, byte[] name, long firstTimestamp)
    {
        if (_traces[database].TryGetValue(name, out var trace)) return trace;
        var shard = after.ShardOf(database, name);
        return _traces[database][name] = new KeyTrace(shard, shard.Store.Databases.CommittedKeyOf(database, name), firstTimestamp);
    }
}

/// <summary>What was written to one key after the mistake.</summary>
internal sealed class LaterChange
{
    public static readonly LaterChange None = new();

    public static readonly LaterChange Flushed =
        new() { IsWritten = true, IsReplaced = true, Reason = "its database was flushed or swapped after the span" };

    public bool IsWritten { get; set; }

    /// <summary>It was deleted, or got a whole new value. So every element counts as written.</summary>
    public bool IsReplaced { get; set; }

    /// <summary>It was written before the expiry time that the mistake had left it with.</summary>
    public bool WasAlive { get; set; }

    public bool HasNewExpiry { get; set; }

    /// <summary>The elements of a hash, set or sorted set that were added or set. Null if there are none.</summary>
    public HashSet<byte[]>? SetElements { get; set; }

    public HashSet<byte[]>? RemovedElements { get; set; }

    public string Reason { get; private set; } = "it was written after the span";

    public void AssumeReplaced() => (IsReplaced, Reason) =
        (true, $"{Reason}, and below feature level {Features.LevelOf(Feature.ReplacementMarks)} that may have replaced the whole key");

    /// <param name="existed">Whether the mistake has left the element. If not, a removal was only the shard cleaning up.</param>
    public bool Includes(byte[] element, bool existed) =>
        IsReplaced || SetElements?.Contains(element) == true || (existed && RemovedElements?.Contains(element) == true);
}
