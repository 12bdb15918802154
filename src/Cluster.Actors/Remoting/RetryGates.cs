using Akka.Actor;
using Akka.Remote;

namespace Cluster.Actors.Remoting;

/// <summary>
/// After a failed connection Akka gates the address until a time of the wall clock.
/// If that clock is set back by an hour, nothing would be sent there for an hour.
/// </summary>
internal sealed class RetryGates(ActorSystem system)
{
    private const long LeapMillisecondsMin = 500;

    /// <summary>No ActorSystem has a negative one.</summary>
    private const int NobodysUid = -1;

    /// <summary>A lower bound of the wall clock minus the steady clock at the last check.</summary>
    private long _offset = long.MinValue;

    /// <summary>Since the last call. A thread that is held up between the readings sees no leap.</summary>
    public bool WasClockSetBack()
    {
        long before = Environment.TickCount64;
        long wall = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        bool isSetBack = wall - before + LeapMillisecondsMin < _offset;
        _offset = wall - Environment.TickCount64;
        return isSetBack;
    }

    /// <summary>
    /// Only a quarantine replaces a gate. This one blocks no node and leaves connections alone. It also replaces the quarantine
    /// of a downed member, which then learns of its removal by the join rule.
    /// </summary>
    public void Open(IEnumerable<string> remotes)
    {
        var provider = (IRemoteActorRefProvider)((ExtendedActorSystem)system).Provider;
        foreach (string remote in remotes)
            if (Address.TryParse(remote, out var address)) provider.Quarantine(address, NobodysUid);
    }
}
