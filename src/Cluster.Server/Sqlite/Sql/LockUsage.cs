using System.Collections.Concurrent;
using System.Diagnostics;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>How each user has waited for the write lock of one database on this node, and has held it. Thread-safe.</summary>
internal sealed class LockUsage
{
    private readonly ConcurrentDictionary<string, UserLockUsage> _users = [];

    public IEnumerable<KeyValuePair<string, UserLockUsage>> ByUser => _users;

    public UserLockUsage Of(string user) => _users.GetOrAdd(user, static _ => new());
}

/// <summary>The totals include only waits and holds that have ended. Thread-safe.</summary>
internal sealed class UserLockUsage
{
    private long _waiting, _waitedTicks, _holds, _heldTicks;

    /// <summary>A timestamp, or 0.</summary>
    private long _holdsSince;

    public long Waiting => Volatile.Read(ref _waiting);

    public TimeSpan Waited => new(Volatile.Read(ref _waitedTicks));

    public long Holds => Volatile.Read(ref _holds);

    public TimeSpan Held => new(Volatile.Read(ref _heldTicks));

    /// <summary>Zero unless the user has the lock.</summary>
    public TimeSpan HoldsFor => Volatile.Read(ref _holdsSince) is not 0 and var since ? Stopwatch.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>Returns the argument of EndWait.</summary>
    public long BeginWait()
    {
        Interlocked.Increment(ref _waiting);
        return Stopwatch.GetTimestamp();
    }

    public TimeSpan EndWait(long since)
    {
        var waited = Stopwatch.GetElapsedTime(since);
        Interlocked.Add(ref _waitedTicks, waited.Ticks);
        Interlocked.Decrement(ref _waiting);
        return waited;
    }

    public void BeginHold() => Volatile.Write(ref _holdsSince, Stopwatch.GetTimestamp());

    public void EndHold()
    {
        Interlocked.Add(ref _heldTicks, HoldsFor.Ticks);
        Interlocked.Increment(ref _holds);
        Volatile.Write(ref _holdsSince, 0);
    }
}
