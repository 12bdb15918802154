using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Sessions;

namespace Cluster.Simulation.Checks;

/// <summary>R11: the sequences of a session are committed in order, and no restart or snapshot forgets one.</summary>
internal sealed class SessionChecker(SimulatedWorld world)
{
    private readonly Dictionary<Guid, List<SeenRecord>> _sessions = [];
    private readonly Dictionary<Lsn, Guid> _openedBy = [];

    public void Committed(SeenRecord record)
    {
        if (record.Stamp is not { } stamp)
            return;
        var id = stamp.Id;
        if (record.SessionOpening.IsNone)
            _openedBy[record.Lsn] = id;
        else if (!_openedBy.TryGetValue(record.SessionOpening, out id))
            world.Fail($"record {record.Lsn} refers to record {record.SessionOpening}, which opened no session");
        if (!_sessions.TryGetValue(id, out var records))
            _sessions[id] = records = [];

        // A connection's batch may write any number of records. A named write has exactly one.
        long highest = records.Count == 0 ? 0 : records[^1].Stamp!.Value.Sequence;
        if (world.Clients.NamedSessions.Contains(id) ? stamp.Sequence != highest + 1 : stamp.Sequence < highest)
            world.Fail($"record {record.Lsn} has sequence {stamp.Sequence} of a session that has committed sequence {highest}");
        records.Add(record);
    }

    public void CheckTable(SimulatedReplica replica, Lsn commit)
    {
        foreach (var (id, records) in _sessions)
        {
            if (records.FindLast(record => record.Lsn <= commit) is not { Stamp.Sequence: var expected } newest)
                continue;
            long highest = replica.Local.Store.Sessions.Committed.HighestOf(id);
            bool mayBeEvicted = !world.Clocks.IsTimeKnowable
                || world.Loop.Now - newest.AppendedAt > SessionLimits.IdleMicros - 2 * ClockChecker.ToleranceMicros;
            if (highest != expected && !(highest == 0 && mayBeEvicted))
                world.Fail($"{replica}: the session table at LSN {commit} has sequence {highest} where the log has {expected}");
        }
    }
}
