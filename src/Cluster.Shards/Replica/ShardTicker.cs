using Cluster.Commands.Collections;
using Cluster.Shards.Clocks;
using Cluster.Storage.Log.DiskSpace;

namespace Cluster.Shards.Replica;

/// <summary>
/// One timer for all shards of a node. At each interval it ticks the shards that are due and have handled their last tick. While no shard
/// is due, it skips intervals.
/// </summary>
internal sealed class ShardTicker : IDisposable
{
    /// <summary>The tick interval of a shard that has timeouts to check.</summary>
    internal const long PollMicros = 50_000;

    private const long LateMicros = 50_000;

    /// <summary>A full disk is noticed within this time.</summary>
    private const long SleepMicrosMax = 250_000;

    private readonly MonotonicClock _clock;
    private readonly ITimer _timer;
    private readonly Lock _changes = new();
    private readonly SpaceGuard? _space;
    private Entry[] _entries = [];
    private readonly TimeSpan _interval;

    /// <summary>0 while the timer runs at every interval.</summary>
    private long _sleepsUntil;

    private volatile bool _wasDiskFull, _lackedHeadroom;

    /// <summary>When <paramref name="space"/> runs short or returns, parked shards get a tick too.</summary>
    public ShardTicker(TimeProvider time, TimeSpan interval, SpaceGuard? space = null)
    {
        _space = space;
        _interval = interval;
        _clock = new MonotonicClock(time);
        lock (_changes) _timer = time.CreateTimer(static ticker => ((ShardTicker)ticker!).TickAll(), this, interval, interval);
    }

    /// <summary><paramref name="tick"/> is called on the timer's thread and only passes a message on.</summary>
    public Entry Add(Action tick) => Add(_ => tick());

    /// <summary>Likewise, for brief work that needs no turn of a shard. The first tick may come before this call returns.</summary>
    public Entry Add(Action<Entry> tick)
    {
        var entry = new Entry(this, tick);
        lock (_changes) _entries = [.. _entries, entry];
        EndSleep();
        return entry;
    }

    public void Remove(Entry entry)
    {
        lock (_changes) _entries = [.. _entries.Where(e => e != entry)];
    }

    /// <summary>Gives every shard a tick now, also those that are parked.</summary>
    public void WakeAll()
    {
        long now = _clock.Now;
        foreach (var entry in Volatile.Read(ref _entries)) entry.Tick(now);
    }

    public void Dispose() => _timer.Dispose();

    private void TickAll()
    {
        bool isDiskFull = _space?.Shortage is not null, lacksHeadroom = _space?.HasHeadroom == false;
        if (isDiskFull != _wasDiskFull || lacksHeadroom != _lackedHeadroom)
        {
            (_wasDiskFull, _lackedHeadroom) = (isDiskFull, lacksHeadroom);
            WakeAll();
        }

        long now = _clock.Now;
        foreach (var entry in Volatile.Read(ref _entries)) entry.TickIfDue(now);
        lock (_changes)
        {
            long until = Math.Min(EarliestDue(), now + SleepMicrosMax);
            if (until <= now + 2 * _interval.TotalMicroseconds) until = 0;

            // Either this second check sees an earlier due time, or the thread that sets it sees the sleep.
            Interlocked.Exchange(ref _sleepsUntil, until);
            if (until > 0 && EarliestDue() >= until) _timer.Change(TimeSpan.FromMicroseconds(until - now) + _interval / 4, _interval);
        }
    }

    private long EarliestDue()
    {
        long earliest = long.MaxValue;
        foreach (var entry in _entries) earliest = Math.Min(earliest, entry.DueAt);
        return earliest;
    }

    private void EndSleep()
    {
        lock (_changes)
        {
            if (Interlocked.Exchange(ref _sleepsUntil, 0) > 0) _timer.Change(_interval, _interval);
        }
    }

    public sealed class Entry(ShardTicker ticker, Action<Entry> tick)
    {
        private long _dueAt;
        private int _posted;
        private long _postedAt;

        /// <summary>The tick has waited long in the mailbox: the shard was busy or was not scheduled.</summary>
        public bool IsLate(long now) => LatenessAt(now) > LateMicros;

        public long LatenessAt(long now) => now - Volatile.Read(ref _postedAt);

        /// <summary>Monotonic µs; 0 at first, so that the first tick comes at once.</summary>
        public long DueAt
        {
            get => Volatile.Read(ref _dueAt);
            set
            {
                Interlocked.Exchange(ref _dueAt, value);
                if (value < Volatile.Read(ref ticker._sleepsUntil)) ticker.EndSleep();
            }
        }

        /// <summary>The shard has taken its tick; the next may come.</summary>
        public void Taken() => Interlocked.Exchange(ref _posted, 0);

        internal void TickIfDue(long now)
        {
            if (Volatile.Read(ref _dueAt) <= now) Tick(now);
        }

        internal void Tick(long now)
        {
            if (Interlocked.Exchange(ref _posted, 1) != 0) return;
            Volatile.Write(ref _postedAt, now);
            tick(this);
        }
    }
}
