using System.Collections.Immutable;
using Cluster.Shards.Status;

namespace Cluster.Shards.Topology.Reports;

/// <summary>Tracks changes to the shards that this node leads. Owned by the topology actor.</summary>
/// <param name="lastVersion">The last version reported by this process. Receivers ignore lower ones.</param>
internal sealed class LedShards(Guid self, long lastVersion = 0)
{
    private readonly Dictionary<int, LedShard> _led = [];

    /// <summary>Grows with every change, and with every new topology actor.</summary>
    public long Version { get; private set; } = lastVersion + 1;

    public ImmutableArray<LedShard> All => [.. _led.Values];

    /// <summary>Scans all shards and returns the changes since the last call. It allocates nothing if there are none.</summary>
    public ImmutableArray<LedShard> Refresh(ShardDirectory directory)
    {
        ImmutableArray<LedShard>.Builder? changes = null;
        for (int shard = ShardId.Meta; shard < directory.Shards; shard++)
        {
            var cell = directory[shard];
            var report = cell.Report;
            bool leads = cell.State == ShardState.Leading && report.Leads && cell.Leadership.Leader == self
                && (shard == ShardId.Meta || directory.Map.Runs(shard));
            _led.TryGetValue(shard, out var known);
            if (!leads && known is null) continue;
            if (leads && known is not null && known.Term == cell.Leadership.Term && IsSame(known, report)) continue;
            var now = leads ? Describe(shard, cell.Leadership.Term, report) : known! with { Leads = false };
            if (leads) _led[shard] = now;
            else _led.Remove(shard);
            (changes ??= ImmutableArray.CreateBuilder<LedShard>()).Add(now);
        }

        if (changes is null) return [];
        Version++;
        return changes.ToImmutable();
    }

    /// <summary>The registry lists voters first, each kind in the order of the configuration.</summary>
    private static bool IsSame(LedShard known, ShardReport report)
    {
        var replicas = report.Replicas;
        if (known.Voters.Length + known.Learners.Length != replicas.Length + report.Leaving.Length) return false;
        if (!known.Learners.AsSpan().EndsWith(report.Leaving)) return false;
        for (int i = 0; i < replicas.Length; i++)
        {
            bool voter = i < known.Voters.Length;
            if (voter != Votes(replicas[i])
                || replicas[i].Node != (voter ? known.Voters[i] : known.Learners[i - known.Voters.Length]))
                return false;
        }

        return true;
    }

    private static LedShard Describe(int shard, long term, ShardReport report) => new(
        shard, term, Leads: true,
        [.. report.Replicas.Where(Votes).Select(r => r.Node)],
        [.. report.Replicas.Where(r => !Votes(r)).Select(r => r.Node), .. report.Leaving]);

    private static bool Votes(ReplicaReport replica) => replica.Role is ShardRole.Leader or ShardRole.Follower;
}
