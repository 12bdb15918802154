using Akka.Actor;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Akka.Persistence.Replicated.Events;

/// <summary>The bytes of an event or snapshot, with the serializer that reads them. Actor references keep the system's address.</summary>
internal sealed class PayloadCodec(ExtendedActorSystem system, string? defaultSerializer = null)
{
    private const byte Version = 1;

    public static void Write(BinaryWriter to, int serializer, string manifest, byte[] bytes)
    {
        to.Write(Version);
        to.Write7BitEncodedInt(serializer);
        to.Write(manifest);
        to.Write(bytes);
    }

    public void Write(BinaryWriter to, object payload)
    {
        var serializer = system.Serialization.FindSerializerFor(payload, defaultSerializer is "" ? null : defaultSerializer);
        Write(to, serializer.Identifier, AkkaSerialization.ManifestFor(serializer, payload) ?? "",
            AkkaSerialization.WithTransport(system, (serializer, payload), static state => state.serializer.ToBinary(state.payload)));
    }

    public ReadOnlyMemory<byte> Encode(object payload)
    {
        var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        Write(writer, payload);
        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    public object Read(Entry from)
    {
        if (from.TakeNumber() is not Version and var version)
            throw new InvalidDataException($"A payload has the format {version}. It needs a newer Cluster.Journal.");
        var (serializer, manifest) = ((int)from.TakeNumber(), from.TakeText());
        return system.Serialization.Deserialize(from.Rest.ToArray(), serializer, manifest);
    }
}
