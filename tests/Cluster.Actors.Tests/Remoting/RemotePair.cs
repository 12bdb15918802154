using Akka.Actor;
using Akka.Configuration;

namespace Cluster.Actors.Tests.Remoting;

/// <summary>The kit's system and others, with a node's remoting on free ports.</summary>
public abstract class RemotePair : Akka.TestKit.Xunit2.TestKit
{
    protected static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    private const string Remoting = "akka.actor.provider = remote";

    private readonly List<ActorSystem> _others = [];

    protected RemotePair() : base(NodeConfig.With(Remoting), "near")
    {
    }

    protected ActorSystem StartOther(string name = "far", string settings = "")
    {
        var system = ActorSystem.Create(name, ConfigurationFactory.ParseString(settings).WithFallback(NodeConfig.With(Remoting)));
        _others.Add(system);
        return system;
    }

    /// <summary>Starts a system at an address that this test has just released. It must still be free.</summary>
    protected ActorSystem StartAgain(Address address) => StartOther(address.System, "akka.remote.dot-netty.tcp.port = " + address.Port);

    protected static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    protected ActorSelection Select(ActorSystem other, string path) => Sys.ActorSelection(AddressOf(other) + path);

    /// <summary>Remoting admits only the messages of nodes.</summary>
    private protected static GrantRequest Numbered(long number) => new(Guid.Empty, number);

    protected override void AfterAll()
    {
        base.AfterAll();
        foreach (var system in _others) Shutdown(system, Limit);
    }
}

public sealed class Echo : ReceiveActor
{
    public Echo()
    {
        ReceiveAny(message => Sender.Tell(message, Self));
    }
}
