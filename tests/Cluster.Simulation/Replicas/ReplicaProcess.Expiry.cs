using Cluster.Storage;

namespace Cluster.Simulation.Replicas;

// S11: nothing is deleted by a clock alone. Now and then the leader looks for committed keys whose time is over, and appends a delete for each.
public sealed partial class ReplicaProcess
{
    private const long SweepMicros = 150_000;
    private const int SweepMax = 8;

    private readonly List<(int Key, long Value, long ExpiresAt)> _expired = [];

    public long NextTimestamp()
    {
        _world.Clocks.Stamps(Node);
        return Node.Hybrid.Next();
    }

    /// <summary>One for the whole life of the process: it is planned again and again.</summary>
    private sealed class SweepTimer(ReplicaProcess process) : ReplicaInput(process)
    {
        public override void Run()
        {
            // Nobody but a leader that stands on its feet has anything to sweep.
            if (Process.IsAlive && !Process.Node.Paused && !Process.MaySweep)
                Process.PlanSweep(this);
            else
                base.Run();
        }

        protected override void Handle()
        {
            Process.Sweep();
            Process.PlanSweep(this);
        }
    }

    /// <summary>Who is parked finds what is over when it goes on.</summary>
    private bool MaySweep => Core.CanAppend && !Core.Parked;

    private void PlanSweep(SweepTimer timer) => _world.Loop.After(Node.Model.Random.Around(SweepMicros), timer);

    private void Sweep()
    {
        if (!MaySweep)
            return;
        _expired.Clear();
        Store.FindExpired(Node.Hybrid.Now, SweepMax, _expired);
        foreach ((int key, long value, long expiresAt) in _expired)
        {
            Lsn lsn = Store.AppendDelete(Core.Term, key);
            if (lsn.IsNone)
                break;
            Shard.Expiries.Begun(Store.IdentityAt(lsn), lsn, key, value, expiresAt, Store.TimestampAt(lsn));
            Core.LeaderAppended(lsn, Now);
        }

        if (_expired.Count > 0)
            Store.RequestFlush();
    }
}
