using Akka.Event;
using Cluster.Shards.Clocks;

namespace Cluster.Actors.Peers;

/// <summary>Exchanges clock readings with one peer. They ride on frames that are sent anyway.</summary>
internal sealed class LinkClocks(NodeClocks clocks, PeerSettings settings, LinkStatus status, Func<string> name, ILoggingAdapter log)
{
    private const long ReadingMicros = 200_000;

    /// <summary>Consecutive slow readings, which span at least five seconds.</summary>
    private const int SlowReadingsMax = 25;

    private long _slowReadings;
    private long _ownClockProcess;
    private long _readingDueAt;

    public void Begin() => _readingDueAt = 0;

    public bool IsAskedForReading => _readingDueAt == 0;

    /// <summary>The reading for the next frame, if one is due.</summary>
    public ClockReading? TakeReading()
    {
        if (!TakeReadingTurn()) return null;
        var reading = clocks.ReadingFor(status.Node);
        _ownClockProcess = reading.Process;
        return reading;
    }

    public void OnHeader(in PeerFrameHeader header) => clocks.Hybrid.Observe(header.Hlc);

    public void OnReading(ReadOnlyMemory<byte> body)
    {
        var reading = ClockReading.Read(body);
        clocks.Heard(status.Node, reading);
        status.SkewMicros = clocks.SkewOf(status.Node);
        if (reading.Flags.HasFlag(ClockFlags.WantsAnswer)) _readingDueAt = 0;
        if (reading.EchoProcess == _ownClockProcess)
            NoteRoundTrip(TimeSpan.FromMicroseconds(clocks.Hybrid.Steady - reading.EchoSteady - reading.Held));
    }

    private bool TakeReadingTurn()
    {
        long now = clocks.Hybrid.Steady;
        if (now < _readingDueAt) return false;
        _readingDueAt = now + ReadingMicros;
        return true;
    }

    /// <summary>Above one heartbeat, idle shards do not stay parked, and a burst of writes can cost a leader its majority.</summary>
    private void NoteRoundTrip(TimeSpan roundTrip)
    {
        _slowReadings = roundTrip > settings.HeartbeatInterval ? _slowReadings + 1 : 0;
        if (_slowReadings != SlowReadingsMax) return;
        log.Warning("a round trip to {Node} takes {Millis:F0} ms, too long for replication: "
            + "set cluster.election-timeout to {Seconds:F0}s or more on all nodes",
            name(), roundTrip.TotalMilliseconds, Math.Ceiling(4 * roundTrip.TotalSeconds));
    }
}
