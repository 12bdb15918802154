using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Serialization;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Cluster.Persistence;

/// <summary>Serializes payloads with the ActorSystem's serializers. Actor references are written with the system's address.</summary>
internal sealed class PayloadCodec(ExtendedActorSystem system, string defaultSerializer)
{
    private PlainJsonPayloads? _plainJson;

    /// <summary>
    /// Akka gives every plugin the serializer json, which would replace the application's binding of System.Object and lose private data.
    /// So that one counts only if the plugin's own section names it.
    /// </summary>
    /// <param name="config">The plugin's section with Akka's fallback.</param>
    public static PayloadCodec Of(ExtendedActorSystem system, string pluginId, Config config)
    {
        string serializer = config.GetString("serializer") ?? "";
        bool isFallback = serializer == "json" && !system.Settings.Config.HasPath($"{pluginId}.serializer");
        return new PayloadCodec(system, isFallback ? "" : serializer);
    }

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

    /// <summary>Earlier releases stored a tagged event inside its wrapper. Plain JSON has lost the event's type there.</summary>
    /// <param name="isAdapted">Whether a read adapter gives such an event its type.</param>
    public object ReadEvent(int serializer, string manifest, ReadOnlyMemory<byte> bytes, Func<JsonElement, bool> isAdapted)
    {
        if (PlainJsonPayloads.Matches(serializer, manifest) && Type.GetType(manifest) == typeof(Tagged))
        {
            var untyped = JsonElement.Parse(bytes.Span).GetProperty(nameof(Tagged.Payload));
            return isAdapted(untyped) ? untyped : throw new InvalidDataException("A tagged event was stored as JSON without the name of "
                + "its type. Bind a read adapter to \"System.Text.Json.JsonElement, System.Text.Json\" that returns the event.");
        }

        object stored = Read(serializer, manifest, bytes);
        if (stored is not Tagged tagged) return stored;
        if (tagged.Payload is { } payload) return payload;
        // JSON serializers write the wrapper's members, but cannot set them.
        string json = Encoding.UTF8.GetString(bytes.Span).Replace(NameOf<Tagged>(), NameOf<SettableTagged>(), StringComparison.Ordinal);
        return (Read(serializer, manifest, Encoding.UTF8.GetBytes(json)) as SettableTagged)?.Payload
            ?? throw new InvalidDataException($"A tagged event was stored by serializer {serializer} without the name of its type.");
    }

    private static string NameOf<T>() => $"\"{typeof(T).FullName}, {typeof(T).Assembly.GetName().Name}\"";

    private sealed class SettableTagged
    {
        public object? Payload { get; set; }
    }
}
