using Cluster.Commands.Collections;
using Cluster.Commands.Placement;
using Cluster.Server.Control.Health;
using Cluster.Shards.Batches.Routing;
using ClusterConnections;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>
/// The commands of this node's clients that one Redis would have run. Many libraries hide that error, so the operator must see it.
/// A command is listed until the shards change, or for an hour after its last refusal. Thread-safe.
/// </summary>
internal sealed class CrossShardReport(Action<CrossShardRefusals> log)
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.OrdinalIgnoreCase);

    public long Total { get; private set; }

    /// <summary>For the errors of shards. Those about scripts have the code that Redis Cluster gives them.</summary>
    public static bool IsRefusal(ReadOnlySpan<byte> error) =>
        RedisError.CodeOf(error) == RedisCode.CrossSlot || FixedWording.IsScriptBeyondShard(error);

    /// <summary>Once a minute for each command, it returns what to give the client and its keys to. That logs them.</summary>
    public Action<ClientSession, SampleKey[]>? Count(string command, ShardMap map)
    {
        long now = Environment.TickCount64;
        lock (_entries)
        {
            if (!_entries.TryGetValue(command, out var entry) || !entry.IsCurrent(map))
                _entries[command] = entry = new Entry(command.ToUpperInvariant(), map, log);
            (Total, entry.Count, entry.LastAt) = (Total + 1, entry.Count + 1, now);
            if (now < entry.QuietUntil) return null;
            entry.QuietUntil = now + TimeSpan.MillisecondsPerMinute;
            return entry.Describe;
        }
    }

    /// <summary>Null if there are none.</summary>
    public CrossShardRefusals[]? Recent(ShardMap? map)
    {
        lock (_entries)
        {
            var current = _entries.Values.Where(entry => entry.IsCurrent(map) && entry.Example is not null);
            return current.Select(entry => entry.Example! with { Count = entry.Count }).ToArray() is [_, ..] some ? some : null;
        }
    }

    private sealed class Entry(string command, ShardMap refusedBy, Action<CrossShardRefusals> log)
    {
        public long Count, LastAt, QuietUntil;
        public volatile CrossShardRefusals? Example;

        public bool IsCurrent(ShardMap? map) =>
            map?.Stage == refusedBy.Stage && Environment.TickCount64 - LastAt < TimeSpan.MillisecondsPerHour;

        public void Describe(ClientSession client, SampleKey[] keys) => log(Example = new(command, Count, client.Description, keys));
    }
}
