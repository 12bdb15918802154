using Akka.Actor;
using Akka.Serialization;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Cluster.Persistence;

/// <summary>Serializes payloads with the ActorSystem's serializers. Actor references are written with the system's address.</summary>
internal sealed class PayloadCodec(ExtendedActorSystem system, string defaultSerializer)
{
    private PlainJsonPayloads? _plainJson;

    public (int Serializer, string Manifest, byte[] Bytes) Write(object payload)
    {
        Serializer serializer = system.Serialization.FindSerializerFor(payload, defaultSerializer.Length == 0 ? null : defaultSerializer);
        byte[] bytes = AkkaSerialization.WithTransport(system, () => serializer.ToBinary(payload));
        return (serializer.Identifier, AkkaSerialization.ManifestFor(serializer, payload), bytes);
    }

    public object Read(int serializer, string manifest, ReadOnlyMemory<byte> bytes)
    {
        if (PlainJsonPayloads.Matches(serializer, manifest)) return (_plainJson ??= new(system)).Read(manifest, bytes.Span);
        return system.Serialization.Deserialize(bytes.ToArray(), serializer, manifest);
    }
}
