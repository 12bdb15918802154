using Cluster.Actors.Time;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Replicas;

/// <summary>
/// The clocks of one node. The monotonic one has another offset and a slightly other rate than its peers', within what leases allow
/// for. The wall clock is nobody's friend: it drifts and jumps.
/// </summary>
public sealed class NodeClock : TimeProvider
{
    /// <summary>Peers judge by what they heard so long ago, by their own clock; a message may have been under way for a while.</summary>
    public const long PastMicros = PeerClock.FreshMicros + 5_000_000;

    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch.AddTicks(SimulatedWorld.EpochMicros * TimeSpan.TicksPerMicrosecond);

    private readonly EventLoop _loop;
    private readonly long _offset;
    private readonly double _rate;
    private readonly double _wallDrift;
    private long _forgottenAt;
    private long _wallOffset;

    public NodeClock(EventLoop loop, SimulationRandom random)
    {
        _loop = loop;
        _offset = random.Between(1, 1_000_000_000);
        _rate = 1 + random.Between(-20, 20) / 1000.0;
        _wallDrift = random.Between(-1_000, 1_000) / 1e6;
        _wallOffset = random.Between(-50_000, 50_000);
    }

    /// <summary>Monotonic, µs.</summary>
    public long Now => _offset + (long)(_loop.Now * _rate);

    /// <summary>From a moment on the monotonic clock to a delay in virtual time.</summary>
    public long DelayUntil(long local) => local <= Now ? 0 : (long)Math.Ceiling((local - Now) / _rate);

    /// <summary>µs since 1970.</summary>
    public long Wall => SimulatedWorld.EpochMicros + _loop.Now + _wallOffset + (long)(_loop.Now * _wallDrift);

    /// <summary>It is further off than right clocks may be, or was within the last <see cref="PastMicros"/>.</summary>
    public bool WasWrongLately => IsWrong || _loop.Now < _forgottenAt;

    private bool IsWrong => Math.Abs(_wallOffset) > 100_000 || Math.Abs(_loop.Now * _wallDrift) > 150_000;

    public void JumpTo(long wallOffset)
    {
        if (IsWrong)
            _forgottenAt = _loop.Now + PastMicros;
        _wallOffset = wallOffset;
    }

    public override long TimestampFrequency => 1_000_000;

    public override long GetTimestamp() => Now;

    public override DateTimeOffset GetUtcNow() => Start.AddTicks((Wall - SimulatedWorld.EpochMicros) * TimeSpan.TicksPerMicrosecond);
}
