using System.Diagnostics;
using Cluster.Platform;

namespace Cluster.Storage.Threading;

/// <summary>One writer thread: waits for participants, then runs their round. It allocates nothing per round.</summary>
/// <remarks>
/// Waking a thread costs a large fraction of a sync. After a round the lane therefore polls briefly for new work before it sleeps, yielding
/// its core. It polls only while that has recently paid off, so an idle or slow shard costs nothing.
/// </remarks>
internal sealed class WriterLane : IStorageLane, IDisposable
{
    private const int LuckMax = 8;
    private const int YieldsPerPoll = 5;

    /// <summary>While polling does not pay off, it is retried once in this many rounds.</summary>
    private const int TryAgainRounds = 32;

    /// <summary>200 µs. An owner that waited for the sync takes about 70 µs to wake before it can submit more records.</summary>
    private static readonly long PollTicks = Stopwatch.Frequency / 5_000;

    private readonly long _lookTicks;

    private readonly Lock _gate = new();
    private readonly WakeSignal _wake = new();
    private readonly PriorityQueue<IStorageParticipant, long> _later = new();
    private readonly Thread _thread;
    private List<IStorageParticipant> _waiting = [];
    private List<IStorageParticipant> _running = [];
    private bool _hasWork;
    private bool _isAsleep;
    private bool _stopping;
    private int _luck = LuckMax / 2;
    private int _rounds;

    /// <param name="isUrgent">False for work that no client waits for. Such a lane does not poll.</param>
    public WriterLane(string name, bool isUrgent = true)
    {
        _lookTicks = isUrgent && Environment.ProcessorCount > 1 ? PollTicks : 0;
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    public void Schedule(IStorageParticipant participant)
    {
        lock (_gate)
        {
            if (_waiting.Contains(participant))
                return;
            _waiting.Add(participant);
            Volatile.Write(ref _hasWork, true);
            if (!TryEndSleep())
                return;
        }

        _wake.Set();
    }

    public void ScheduleAfter(IStorageParticipant participant, TimeSpan delay)
    {
        lock (_gate)
        {
            _later.Enqueue(participant, Stopwatch.GetTimestamp() + (long)(delay.TotalSeconds * Stopwatch.Frequency));
            if (!TryEndSleep())
                return;
        }

        _wake.Set();
    }

    public void Dispose()
    {
        lock (_gate)
            _stopping = true;
        _wake.Set();
        if (Thread.CurrentThread != _thread)
            _thread.Join();
    }

    /// <summary>Under the lock. On true the caller must set the event.</summary>
    private bool TryEndSleep()
    {
        var wasAsleep = _isAsleep;
        _isAsleep = false;
        return wasAsleep;
    }

    private void Run()
    {
        while (Next())
        {
            foreach (var participant in _running)
                participant.WriteStep();
            foreach (var participant in _running)
                participant.SyncStep();
            _running.Clear();
            PollForWork();
        }
    }

    private void PollForWork()
    {
        _rounds++;
        if (Volatile.Read(ref _hasWork) || _lookTicks == 0 || (_luck == 0 && _rounds % TryAgainRounds != 0))
            return;
        var begun = Stopwatch.GetTimestamp();
        while (Stopwatch.GetTimestamp() - begun < _lookTicks)
        {
            var yieldedAt = Stopwatch.GetTimestamp();
            Thread.Yield();
            if (Stopwatch.GetTimestamp() - yieldedAt > PollTicks / 4)
            {
                // Another thread wants this core. A writer that sleeps gets it back sooner than one that has yielded.
                _luck = 0;
                return;
            }

            if (SpinForWork())
            {
                _luck = Math.Min(_luck + 1, LuckMax);
                return;
            }
        }

        _luck = Math.Max(_luck - 1, 0);
    }

    /// <summary>A yield is a system call, so the lane makes only a few in one poll.</summary>
    private bool SpinForWork()
    {
        var until = Stopwatch.GetTimestamp() + PollTicks / YieldsPerPoll;
        while (!Volatile.Read(ref _hasWork) && Stopwatch.GetTimestamp() < until)
            Thread.SpinWait(1);
        return Volatile.Read(ref _hasWork);
    }

    /// <summary>Waits for the next round. Returns false on shutdown.</summary>
    private bool Next()
    {
        while (true)
        {
            var millis = Timeout.Infinite;
            lock (_gate)
            {
                var now = Stopwatch.GetTimestamp();
                while (_later.TryPeek(out var due, out var at) && at <= now)
                {
                    _later.Dequeue();
                    if (!_waiting.Contains(due))
                        _waiting.Add(due);
                }

                _isAsleep = _waiting.Count == 0 && !_stopping;
                if (!_isAsleep)
                {
                    (_waiting, _running) = (_running, _waiting);
                    Volatile.Write(ref _hasWork, false);
                    return _running.Count > 0;
                }

                if (_later.TryPeek(out _, out var next))
                    millis = (int)Math.Clamp(((next - now) * 1000 / Stopwatch.Frequency) + 1, 1, 60_000);
            }

            _wake.Wait(millis);
        }
    }
}
