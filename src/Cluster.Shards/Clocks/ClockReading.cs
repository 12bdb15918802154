using Cluster.Shards.Wire;
using Cluster.Storage.Time;

namespace Cluster.Shards.Clocks;

/// <summary>On the wire: append only. Builds below feature level 10 gave the value 4 a meaning.</summary>
[Flags]
internal enum ClockFlags : byte
{
    None = 0,

    /// <summary>The sender knows cluster time.</summary>
    Agreed = 1,

    /// <summary>The sender has no measurement of the receiver's clock, and asks for a reading at once.</summary>
    WantsAnswer = 2,
}

/// <summary>The clocks of a node at one moment, as sent to one peer (docs/formats/peer-frame.md). All times are µs.</summary>
/// <param name="Process">Identifies the sender's process.</param>
/// <param name="Time">Cluster time. Without <see cref="ClockFlags.Agreed"/>, the last that the sender remembers, or 0.</param>
/// <param name="EchoProcess">The process of the newest reading that the sender has from the receiver; 0 if it has none.</param>
/// <param name="EchoSteady">The steady clock of that reading.</param>
/// <param name="Held">How long ago the sender received that reading.</param>
internal sealed record ClockReading(
    ClockFlags Flags, long Process, long Steady, long Wall, long Time, ClockLeaps Leaps, long NewestBirth,
    long EchoProcess, long EchoSteady, long Held)
{
    /// <summary>The year 9892. Sums of a few values within it cannot overflow.</summary>
    private const long MicrosMax = 250_000_000_000_000_000;

    public bool IsAgreed => (Flags & ClockFlags.Agreed) != 0;

    internal void WriteTo(WireWriter to)
    {
        to.U8((byte)Flags);
        ReadOnlySpan<long> fields = [Process, Steady, Wall, Time, Leaps.Epoch, Leaps.Sum, NewestBirth, EchoProcess, EchoSteady, Held];
        foreach (long field in fields) to.I64(field);
    }

    internal static ClockReading Read(ReadOnlyMemory<byte> body)
    {
        var from = new WireReader(body);
        var reading = new ClockReading(
            (ClockFlags)from.U8(), from.I64(), Bounded(ref from), Bounded(ref from), Bounded(ref from),
            new ClockLeaps(Bounded(ref from), Bounded(ref from)), Bounded(ref from), from.I64(), Bounded(ref from), Bounded(ref from));
        from.End();
        return reading;
    }

    private static long Bounded(ref WireReader from) =>
        from.I64() is var value and >= -MicrosMax and <= MicrosMax ? value : throw new WireFormatException("a clock is out of range");
}
