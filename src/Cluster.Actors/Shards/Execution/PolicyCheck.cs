using System.Numerics;
using System.Text;
using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.Shards;

/// <summary>Rejects writes that cannot meet their commit policy before they are appended (R10). Their outcome is then certain.</summary>
internal sealed class PolicyCheck(ReplicaContext context)
{
    private readonly ReplicaCore _core = context.Core;
    private IReadOnlyDictionary<Guid, int> _regions = new Dictionary<Guid, int>();

    public void RegionsChanged(IReadOnlyDictionary<Guid, int> regions)
    {
        _regions = regions;
        _core.RegionsChanged(regions);
    }

    /// <summary>Null if writes with this policy may be appended.</summary>
    public byte[]? ErrorFor(WritePolicy requested)
    {
        if (context.Cell.WritesStopped) return ShardErrors.ArchiveBehind.ToArray();
        var policy = requested.Or(context.Settings.CommitPolicy);
        return policy.Kind is CommitPolicy.AckN or CommitPolicy.Regions ? ShortageOf(policy) : null;
    }

    private byte[]? ShortageOf(WritePolicy policy)
    {
        var shortage = _core.ShortageOf(policy);
        if (!shortage.IsNone) return Encoding.UTF8.GetBytes($"NOREPLICAS {shortage}");
        if (policy.Kind != CommitPolicy.Regions) return null;
        int reachable = ReachableRegions(context.Clock.Now);
        if (reachable >= policy.Count) return null;
        return Encoding.UTF8.GetBytes($"NOREPLICAS {policy} needs voters in {policy.Count} regions, but only {reachable} can be reached: "
            + "CLUSTER PLACEMENT lists unreachable nodes");
    }

    private int ReachableRegions(long now)
    {
        long timeout = 2 * context.ElectionTimeoutMicros;
        // A new leader first gives every voter time to reply.
        if (now - context.Leadership.Since < timeout) return int.MaxValue;
        ulong regions = _core.Configuration.IsVoter(context.Self) ? RegionBit(context.Self) : 0;
        for (int i = 0; i < _core.MemberCount; i++)
            if (_core.MemberAt(i) is { IsVoter: true } member && now - member.EchoedAt < timeout) regions |= RegionBit(member.Member.Node);
        return BitOperations.PopCount(regions);
    }

    private ulong RegionBit(Guid node) => _regions.TryGetValue(node, out int region) ? 1UL << region : 0;
}
