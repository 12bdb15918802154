using Akka.Event;
using Cluster.Actors.Time;
using Cluster.Actors.Topology;

namespace Cluster.Actors.Peers;

// Clock readings ride on frames that are sent anyway. A peer of a build that cannot read them is judged by its frames' headers.
public sealed partial class PeerLink
{
    private const long ReadingMicros = 200_000;

    /// <summary>Consecutive slow readings, which span at least five seconds.</summary>
    private const int SlowReadingsMax = 25;

    private long _slowReadings;
    private long _ownClockProcess;
    private bool _exchangesReadings;
    private long _readingDueAt;

    private void NotePeerLevels(FeatureRange? levels)
    {
        _exchangesReadings = levels?.Highest >= FeatureLevels.ClockRecords && _settings.Levels.Highest >= FeatureLevels.ClockRecords;
        _port.CarriesRepairs = levels?.Highest >= FeatureLevels.PeerRequests && _settings.Levels.Highest >= FeatureLevels.PeerRequests;
        _readingDueAt = 0;
        _window = new LinkWindow(_settings, isConfirmedPromptly: levels?.Highest >= FeatureLevels.PeerRequests);
        _status.Requests.IsOlder = Math.Min(levels?.Highest ?? 0, _settings.Levels.Highest) < FeatureLevels.PeerRequests;
        _hasBroker = levels?.Highest >= FeatureLevels.Collections && _settings.Levels.Highest >= FeatureLevels.Collections;
    }

    private bool IsAskedForReading => _exchangesReadings && _readingDueAt == 0;

    private bool TakeReadingTurn()
    {
        long now = _clocks.Hybrid.Steady;
        if (now < _readingDueAt) return false;
        _readingDueAt = now + ReadingMicros;
        return true;
    }

    private void AppendReadingIfDue()
    {
        if (!_exchangesReadings || !TakeReadingTurn()) return;
        _out.U8((byte)PeerItemKind.ClockReading);
        _out.I32(0);
        int lengthAt = _out.PlaceI32();
        int start = _out.Length;
        var reading = _clocks.ReadingFor(_address.Node);
        _ownClockProcess = reading.Process;
        reading.WriteTo(_out);
        _out.PatchI32(lengthAt, _out.Length - start);
        _outItems++;
    }

    private void OnHeaderClocks(in PeerFrameHeader header)
    {
        _clocks.Hybrid.Observe(header.Hlc);
        if (_exchangesReadings || !TakeReadingTurn()) return;
        _clocks.HeardWall(_address.Node, header.Wall);
        _status.SkewMicros = _clocks.SkewOf(_address.Node);
    }

    private void OnReading(ReadOnlyMemory<byte> body)
    {
        var reading = ClockReading.Read(body);
        _clocks.Heard(_address.Node, reading);
        _status.SkewMicros = _clocks.SkewOf(_address.Node);
        if (reading.Flags.HasFlag(ClockFlags.WantsAnswer)) _readingDueAt = 0;
        if (reading.EchoProcess == _ownClockProcess)
            NoteRoundTrip(TimeSpan.FromMicroseconds(_clocks.Hybrid.Steady - reading.EchoSteady - reading.Held));
    }

    /// <summary>Above one heartbeat, idle shards do not stay parked, and a burst of writes can cost a leader its majority.</summary>
    private void NoteRoundTrip(TimeSpan roundTrip)
    {
        _slowReadings = roundTrip > _settings.HeartbeatInterval ? _slowReadings + 1 : 0;
        if (_slowReadings != SlowReadingsMax) return;
        _log.Warning("a round trip to {Node} takes {Millis:F0} ms, too long for replication: "
            + "set cluster.election-timeout to {Seconds:F0}s or more on all nodes",
            _address.Name, roundTrip.TotalMilliseconds, Math.Ceiling(4 * roundTrip.TotalSeconds));
    }
}
