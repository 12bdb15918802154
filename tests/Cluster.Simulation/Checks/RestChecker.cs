using Cluster.Shards.Status;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>An archive that trusts a rest misses no record: whatever commits after its last record is stamped after its end.</summary>
internal sealed class RestChecker(SimulatedWorld world, RecordPath committed, Dictionary<Term, (int Node, long ElectedAt)> leaders)
{
    private readonly Dictionary<Lsn, long> _through = [];

    /// <summary>A rest's time is read no earlier than the rest before it is published.</summary>
    private readonly Dictionary<Term, long> _publishedAt = [];

    /// <summary>Rests whose replica has closed in the same step.</summary>
    public int PublishedWhileClosing { get; private set; }

    public void Published(SimulatedReplica replica, ShardRest rest)
    {
        world.Coverage.Rests++;
        world.Coverage.RestsWhileParked += replica.Core is { Parked: true } ? 1 : 0;
        PublishedWhileClosing += replica.Core is null ? 1 : 0;
        if (rest.Last > committed.Last.Lsn)
            world.Fail($"{replica}: rests after record {rest.Last}, which is not committed");
        if (leaders.Any(leader => leader.Key > rest.Term && leader.Value.ElectedAt < _publishedAt.GetValueOrDefault(rest.Term)))
            world.Fail($"{replica}: rests in term {rest.Term} until a time that it read after a later election");
        _publishedAt[rest.Term] = world.Loop.Now;
        _through[rest.Last] = Math.Max(_through.GetValueOrDefault(rest.Last), rest.Through);
        if (rest.Last < committed.Last.Lsn)
            Committed(committed[rest.Last.Next]);
    }

    /// <summary>A clock record tells the archive of a leap. Clocks that differ by more than is permitted show as a jump back.</summary>
    public void Committed(SeenRecord record)
    {
        if (_through.TryGetValue(record.Previous.Lsn, out long through) && record.Timestamp <= through
            && record.Kind != RecordKind.Clock && world.Clocks.StayedWithinSkew)
            world.Fail($"record {record.Lsn} is stamped {through - record.Timestamp} µs before the end of a rest that excludes it");
    }
}
