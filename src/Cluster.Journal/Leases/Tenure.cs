namespace Akka.Persistence.Replicated.Leases;

/// <summary>One unbroken time of holding a lease. Once it has run out, nothing extends it.</summary>
internal sealed class Tenure(TimeSpan length, Action<Exception>? onLost, TimeProvider clock)
{
    private readonly Lock _lock = new();
    private (long Steady, DateTimeOffset Wall) _askedAt = (clock.GetTimestamp(), clock.GetUtcNow());
    private bool _hasRunOut, _isEnded;

    public Action<Exception>? OnLost { get; private set; } = onLost;

    public Task<bool>? Renewal { get; set; }

    public (long Steady, DateTimeOffset Wall) Now => (clock.GetTimestamp(), clock.GetUtcNow());

    public TimeSpan Left
    {
        get
        {
            lock (_lock)
            {
                // The steady clock stands still while the machine is suspended, and the wall clock can be set back.
                long passed = Math.Max(clock.GetElapsedTime(_askedAt.Steady).Ticks, (clock.GetUtcNow() - _askedAt.Wall).Ticks);
                _hasRunOut |= passed >= length.Ticks;
                return TimeSpan.FromTicks(_hasRunOut || _isEnded ? 0 : length.Ticks - passed);
            }
        }
    }

    /// <summary>For a repeated acquisition, whose callback replaces the earlier one.</summary>
    public bool TryKeep(Action<Exception>? callback)
    {
        lock (_lock)
        {
            if (Left == TimeSpan.Zero) return false;
            OnLost = callback ?? OnLost;
            return true;
        }
    }

    public void Extend((long Steady, DateTimeOffset Wall) askedAt)
    {
        lock (_lock)
            if (Left > TimeSpan.Zero) _askedAt = askedAt;
    }

    /// <summary>Returns false if it was ended before.</summary>
    public bool End()
    {
        lock (_lock) return !Interlocked.Exchange(ref _isEnded, true);
    }
}
