using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Wire;
using Cluster.Shards.Replica.Parking;
using Xunit;

namespace Cluster.Actors.Tests.Wire;

/// <summary>Control messages between nodes that have a shared secret, and those that have another or none.</summary>
public sealed class ControlProofTests : IDisposable
{
    private readonly List<ActorSystem> _systems = [];

    [Fact]
    public void A_message_is_read_only_if_both_sides_have_the_same_secret_or_none()
    {
        var (mine, other, none) = (Serializer("0123456789abcdef-mine"), Serializer("0123456789abcdef-other"), Serializer(""));
        var message = new GrantRequest(Guid.NewGuid(), 5);
        Assert.Equal(message, Pass(mine, mine, message));
        Assert.Equal(message, Pass(none, none, message));
        Assert.Equal(new UnauthenticatedMessage(SecretProblem.TheyDiffer), Pass(other, mine, message));
        Assert.Equal(new UnauthenticatedMessage(SecretProblem.SenderHasNone), Pass(none, mine, message));
        Assert.Equal(new UnauthenticatedMessage(SecretProblem.ReceiverHasNone), Pass(mine, none, message));
    }

    [Fact]
    public void A_relabelled_or_modified_message_fails_authentication()
    {
        var mine = Serializer("0123456789abcdef-mine");
        var bytes = mine.ToBinary(new AbandonProposal(Guid.NewGuid()));
        Assert.Equal(new UnauthenticatedMessage(SecretProblem.TheyDiffer), mine.FromBinary(bytes, "topology-request+"));
        bytes[10] ^= 1;
        Assert.IsType<UnauthenticatedMessage>(mine.FromBinary(bytes, "proposal-abandon+"));
        Assert.IsType<UnauthenticatedMessage>(mine.FromBinary([], "proposal-abandon+"));
    }

    [Fact]
    public void Messages_cannot_be_serialized_or_deserialized_by_type_name()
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
    public void A_secret_rejection_is_readable_without_the_secret()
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

    private static object Pass(ControlSerializer from, ControlSerializer to, object message) =>
        to.FromBinary(from.ToBinary(message), from.Manifest(message));

    private ControlSerializer Serializer(string secret)
    {
        var system = ActorSystem.Create("control", ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")),
            new SharedSecretsSetup(new SharedSecrets(secret))));
        _systems.Add(system);
        return new ControlSerializer((ExtendedActorSystem)system);
    }
}
