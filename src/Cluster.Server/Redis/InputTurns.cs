using Cluster.Platform.Memory;
using Cluster.Shards.Threads;

namespace Cluster.Server.Redis;

/// <summary>
/// Lets large commands arrive in turns, so that a burst waits in the clients' sockets. A turn lasts until its command is executed. It
/// leases the memory for one copy of the command; the connection counts the other. Any thread.
/// Invariant: the oldest turn never waits for a younger one, so commands that grow as they arrive cannot block each other.
/// </summary>
internal sealed class InputTurns(MemoryBudget budget)
{
    /// <summary>A smaller command needs no turn.</summary>
    public const int CommandBytesMin = 128 << 10;

    /// <summary>The turns behind the oldest share this part of the memory for work.</summary>
    private const int WorkPerShare = 6;

    private readonly Lock _lock = new();
    private readonly LinkedList<Turn> _turns = [];
    private long _bytes;
    private int _waiting;

    public bool HasWaiting => Volatile.Read(ref _waiting) > 0;

    internal sealed class Turn(MemoryLease lease, AsyncSignal granted)
    {
        public MemoryLease Lease => lease;

        public AsyncSignal Granted => granted;

        /// <summary>0 unless it waits.</summary>
        public long Wanted { get; set; }
    }

    /// <summary>Begins or enlarges a turn. After false, <paramref name="granted"/> is set when it is worth asking again.</summary>
    public bool TryTake(ref LinkedListNode<Turn>? place, long bytes, AsyncSignal granted)
    {
        lock (_lock)
        {
            var turn = (place ??= _turns.AddLast(new Turn(new MemoryLease(budget), granted))).Value;
            if (turn.Lease.Bytes >= bytes) return true;
            if (turn.Wanted == 0 && TryGrow(turn, bytes)) return true;
            if (turn.Wanted == 0) _waiting++;
            turn.Wanted = bytes;
            return false;
        }
    }

    public void End(ref LinkedListNode<Turn>? place)
    {
        if (place is null) return;
        lock (_lock)
        {
            _turns.Remove(place);
            if (place.Value.Wanted > 0) _waiting--;
            _bytes -= place.Value.Lease.Bytes;
            place.Value.Lease.Dispose();
        }

        place = null;
        Grant();
    }

    /// <summary>Also once per tick, because other work gives memory back too.</summary>
    public void Grant()
    {
        lock (_lock)
        {
            for (var place = _turns.First; place is not null && _waiting > 0; place = place.Next)
            {
                var turn = place.Value;
                if (turn.Wanted == 0 || !TryGrow(turn, turn.Wanted)) continue;
                (turn.Wanted, _waiting) = (0, _waiting - 1);
                turn.Granted.Set();
            }
        }
    }

    private bool TryGrow(Turn turn, long bytes)
    {
        var oldest = _turns.First!.Value;
        long growth = bytes - turn.Lease.Bytes, share = Math.Min(budget.WorkBytes, budget.PeerWorkBytes) / WorkPerShare;
        if (turn != oldest && _bytes - oldest.Lease.Bytes + growth > share) return false;
        if (!turn.Lease.TryGrowTo(bytes)) return false;
        _bytes += growth;
        return true;
    }
}
