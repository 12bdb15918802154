namespace Cluster.Storage.Log.Reading;

/// <summary>
/// The pins of one log. A release checks them before each segment, and released records cannot be pinned. Invariant: under the lock, a
/// segment is never both claimed for release and pinned.
/// </summary>
internal sealed class LogPins(Lsn releasedThrough)
{
    private readonly Lock _gate = new();
    private readonly List<LogPin> _pins = [];
    private Lsn _released = releasedThrough;

    /// <summary>Returns null if a record after this LSN has already been released.</summary>
    public LogPin? TryAdd(Lsn after, long bytesMax)
    {
        lock (_gate)
        {
            if (after < _released)
                return null;
            var pin = new LogPin(this, after, bytesMax);
            _pins.Add(pin);
            return pin;
        }
    }

    /// <summary>Pins all records that have not been released.</summary>
    public LogPin AddOldest(long bytesMax, Lsn countsAfter)
    {
        lock (_gate)
        {
            var pin = new LogPin(this, _released, bytesMax) { CountsAfter = countsAfter };
            _pins.Add(pin);
            return pin;
        }
    }

    public void Remove(LogPin pin)
    {
        lock (_gate)
            _pins.Remove(pin);
    }

    /// <summary>Claims the oldest segment for release unless it is pinned. First revokes pins that exceed their limit.</summary>
    public bool TryClaim(Segment oldest, ReadOnlySpan<Segment> segments, Lsn floor, Action<LogPin> revoked)
    {
        lock (_gate)
        {
            var held = false;
            for (var i = _pins.Count - 1; i >= 0; i--)
            {
                var pin = _pins[i];
                if (pin.After >= oldest.Last)
                {
                    pin.NoteHeld(0);
                    continue;
                }

                pin.NoteHeld(BytesFor(Lsn.Max(pin.After, pin.CountsAfter), segments, floor));
                if (pin.BytesHeld <= pin.BytesMax)
                {
                    held = true;
                    continue;
                }

                pin.Revoke();
                revoked(pin);
            }

            if (!held)
                _released = oldest.Last;
            return !held;
        }
    }

    /// <summary>The segment bytes below the floor that a pin at <paramref name="after"/> retains.</summary>
    private static long BytesFor(Lsn after, ReadOnlySpan<Segment> segments, Lsn floor)
    {
        long bytes = 0;
        for (var i = 0; i + 1 < segments.Length && segments[i + 1].IsSealed && segments[i].Last < floor; i++)
            bytes += segments[i].Last > after ? segments[i].WrittenBytes : 0;
        return bytes;
    }
}
