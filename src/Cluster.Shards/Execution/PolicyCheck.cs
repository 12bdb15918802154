using System.Numerics;
using System.Text;
using Cluster.Shards.Batches;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Shards.Execution;

/// <summary>
/// Rejects writes that cannot meet their commit policy before they are appended (R10). Their outcome is then certain. It also tells the
/// core which members are absent, which ends the wait of appended writes that need them.
/// </summary>
internal sealed class PolicyCheck(ReplicaContext context)
{
    private readonly ReplicaCore _core = context.Core;
    private IReadOnlyDictionary<Guid, int> _regions = new Dictionary<Guid, int>();

    /// <summary>The nodes that the topology marks as gone or going.</summary>
    private Guid[] _marked = [];

    private long SilenceMicros => 2 * context.ElectionTimeoutMicros;

    public void Changed(ShardPlacement placement)
    {
        _core.RegionsChanged(_regions = placement.Regions);
        _marked = [.. placement.Marks.Where(static mark => mark.Presence != NodePresence.Up || mark.AwaySince != 0).Select(m => m.Node)];
        ReviewAbsent();
    }

    /// <summary>A mark may be false or outdated, so it counts only for a member that does not answer this leader either (M12).</summary>
    public void ReviewAbsent()
    {
        for (int i = 0; i < _core.MemberCount; i++)
        {
            var member = _core.MemberAt(i);
            long heardAt = Math.Max(member.EchoedAt, context.Leadership.Since);
            _core.SetAbsent(i, _marked.Contains(member.Member.Node) && context.Clock.Now - heardAt >= SilenceMicros);
        }
    }

    /// <summary>The error of every write, whatever its policy; empty if there is none. Any thread may ask.</summary>
    public static ReadOnlySpan<byte> ErrorOf(ShardCell cell) => cell.WritesStopped ? ShardErrors.ArchiveBehind : default;

    /// <summary>Null if writes with this policy may be appended.</summary>
    public byte[]? ErrorFor(WritePolicy requested)
    {
        if (ErrorOf(context.Cell) is { IsEmpty: false } error) return error.ToArray();
        var policy = requested.Or(context.Settings.CommitPolicy);
        return policy.Kind is CommitPolicy.All or CommitPolicy.AckN or CommitPolicy.Regions ? ShortageOf(policy) : null;
    }

    private byte[]? ShortageOf(WritePolicy policy)
    {
        if (_marked.Length > 0) ReviewAbsent();
        var shortage = _core.ShortageOf(policy);
        if (shortage.IsNone && policy.Kind == CommitPolicy.Regions)
            shortage = PolicyShortage.OfReachable(policy.Kind, policy.Count, ReachableRegions(context.Clock.Now));
        return shortage.IsNone ? null : Encoding.UTF8.GetBytes($"NOREPLICAS {shortage}");
    }

    private int ReachableRegions(long now)
    {
        long timeout = SilenceMicros;
        // A new leader first gives every voter time to reply.
        if (now - context.Leadership.Since < timeout) return int.MaxValue;
        ulong regions = _core.Configuration.IsVoter(context.Self) ? RegionBit(context.Self) : 0;
        for (int i = 0; i < _core.MemberCount; i++)
            if (_core.MemberAt(i) is { IsVoter: true } member && now - member.EchoedAt < timeout) regions |= RegionBit(member.Member.Node);
        return BitOperations.PopCount(regions);
    }

    private ulong RegionBit(Guid node) => _regions.TryGetValue(node, out int region) ? 1UL << region : 0;
}
