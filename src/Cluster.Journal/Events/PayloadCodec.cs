using Akka.Actor;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Akka.Persistence.Replicated;

/// <summary>The bytes of an event or snapshot, with the serializer that reads them. Actor references keep the system's address.</summary>
internal sealed class PayloadCodec(ExtendedActorSystem system, string? defaultSerializer = null)
{
    private const byte Version = 1;

    public void Write(BinaryWriter to, object payload)
    {
        var serializer = system.Serialization.FindSerializerFor(payload, defaultSerializer is "" ? null : defaultSerializer);
        to.Write(Version);
        to.Write7BitEncodedInt(serializer.Identifier);
        to.Write(AkkaSerialization.ManifestFor(serializer, payload) ?? "");
        to.Write(AkkaSerialization.WithTransport(system, (serializer, payload), static state => state.serializer.ToBinary(state.payload)));
    }

    public object Read(Entry from)
    {
        if (from.TakeNumber() is not Version and var version)
            throw new InvalidDataException($"A payload has the format {version}. It needs a newer Cluster.Journal.");
        var (serializer, manifest) = ((int)from.TakeNumber(), from.TakeText());
        return system.Serialization.Deserialize(from.Rest.ToArray(), serializer, manifest);
    }
}
