using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Shards;
using Cluster.Actors.Wire;
using Xunit;

namespace Cluster.Actors.Tests.Wire;

/// <summary>Control messages between nodes that have a shared secret, and those that have another or none.</summary>
public sealed class ControlProofTests : IDisposable
{
    private readonly List<ActorSystem> _systems = [];

    [Fact]
    public void A_message_of_a_node_without_the_secret_is_read()
    {
        var (mine, other, none) = (Serializer("0123456789abcdef-mine"), Serializer("0123456789abcdef-other"), Serializer(""));
        var message = new GrantRequest(Guid.NewGuid(), 5);
        Assert.Equal(message, Pass(mine, mine, message));
        Assert.Equal(message, Pass(none, none, message));
        Assert.Equal(new UnprovenMessage(SecretProblem.TheyDiffer), Pass(other, mine, message));
        Assert.Equal(new UnprovenMessage(SecretProblem.SenderHasNone), Pass(none, mine, message));
        Assert.Equal(new UnprovenMessage(SecretProblem.ReceiverHasNone), Pass(mine, none, message));
    }

    [Fact]
    public void Bytes_of_one_message_are_taken_for_another_or_a_changed_one_is_read()
    {
        var mine = Serializer("0123456789abcdef-mine");
        var bytes = mine.ToBinary(new AbandonProposal(Guid.NewGuid()));
        Assert.Equal(new UnprovenMessage(SecretProblem.TheyDiffer), mine.FromBinary(bytes, "topology-request+"));
        bytes[10] ^= 1;
        Assert.IsType<UnprovenMessage>(mine.FromBinary(bytes, "proposal-abandon+"));
        Assert.IsType<UnprovenMessage>(mine.FromBinary([], "proposal-abandon+"));
    }

    [Fact]
    public void A_stranger_gives_a_shard_its_leaders_messages_by_the_name_of_their_type()
    {
        using var system = ActorSystem.Create("closed", ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.serializers.json = "Cluster.Actors.Wire.NoSerializer, Cluster.Actors" }
            """));
        string type = $"{typeof(ShardVouched).FullName}, Cluster.Actors";
        Assert.ThrowsAny<SerializationException>(() => system.Serialization.Deserialize("{}"u8.ToArray(), 1, type));
        Assert.ThrowsAny<SerializationException>(() => system.Serialization.Deserialize([], 103, type));
        Assert.ThrowsAny<SerializationException>(() => system.Serialization.Serialize(new ShardVouched(Guid.NewGuid(), 1, 1)));
    }

    [Fact]
    public void Whoever_has_no_secret_is_never_told_so()
    {
        var (mine, none) = (Serializer("0123456789abcdef-mine"), Serializer(""));
        var refusal = new SecretRefused(SecretProblem.SenderHasNone);
        Assert.Equal(refusal, Pass(mine, none, refusal));
        Assert.Equal(refusal, Pass(none, mine, refusal));
    }

    public void Dispose()
    {
        foreach (var system in _systems) system.Dispose();
    }

    private static object Pass(ControlSerializer from, ControlSerializer to, object message) => to.FromBinary(from.ToBinary(message), from.Manifest(message));

    private ControlSerializer Serializer(string secret)
    {
        var system = ActorSystem.Create("control", ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")),
            new SharedSecretsSetup(new SharedSecrets(secret))));
        _systems.Add(system);
        return new ControlSerializer((ExtendedActorSystem)system);
    }
}
