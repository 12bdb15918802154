namespace Cluster.Storage.Log.Reading;

/// <summary>
/// Protects the records after an LSN from <see cref="ShardLog.ReleaseBelow"/> until the pin is disposed, or revoked for exceeding its
/// limit. Pins do not survive a restart. Any thread.
/// </summary>
internal sealed class LogPin : IDisposable
{
    private readonly LogPins _pins;
    private long _after;
    private long _bytesHeld;
    private int _revoked;

    internal LogPin(LogPins pins, Lsn after, long bytesMax)
    {
        _pins = pins;
        _after = after.Value;
        BytesMax = bytesMax;
    }

    /// <summary>Records after this LSN are retained.</summary>
    public Lsn After => new(Volatile.Read(ref _after));

    /// <summary>The limit on bytes retained only for this pin. Exceeding it revokes the pin.</summary>
    public long BytesMax { get; }

    /// <summary>The records up to here do not count for that limit.</summary>
    internal Lsn CountsAfter { get; init; }

    /// <summary>The file bytes that the last release would have freed without pins as old as this one.</summary>
    public long BytesHeld => Volatile.Read(ref _bytesHeld);

    /// <summary>The records may have been released, so their reader needs a new snapshot.</summary>
    public bool IsRevoked => Volatile.Read(ref _revoked) != 0;

    /// <summary>Unpins the records up to this LSN. A lower LSN than before is ignored.</summary>
    public void Advance(Lsn after)
    {
        while (true)
        {
            var seen = Volatile.Read(ref _after);
            if (after.Value <= seen || Interlocked.CompareExchange(ref _after, after.Value, seen) == seen)
                return;
        }
    }

    /// <summary>Forcibly releases the pin. The holder notices through <see cref="IsRevoked"/>.</summary>
    public void Revoke()
    {
        Volatile.Write(ref _revoked, 1);
        _pins.Remove(this);
    }

    public void Dispose() => _pins.Remove(this);

    internal void NoteHeld(long bytes) => Volatile.Write(ref _bytesHeld, bytes);
}
