using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace Cluster.Actors.Wire;

/// <summary>
/// Replaces Akka's default serializer, which instantiates any type that a message names. With it, anyone who reached the remoting port
/// could send leader messages to shards and bypass link authentication. Nodes exchange only frames and control messages.
/// </summary>
internal sealed class NoSerializer : Serializer
{
    /// <param name="settings">The settings of the replaced serializer. Because they exist, Akka requires this constructor.</param>
    public NoSerializer(ExtendedActorSystem system, Config settings) : base(system) => _ = settings;

    public override int Identifier => 103;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) =>
        throw new SerializationException(
            $"{obj.GetType()} cannot leave the process: bind it to a serializer of its own (akka.actor.serialization-bindings)");

    public override object FromBinary(byte[] bytes, Type type) => throw new SerializationException(
        "deserialization by type name is disabled");
}
