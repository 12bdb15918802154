using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace Cluster.Persistence;

/// <summary>
/// Reads the payloads that earlier releases stored for unbound types: plain JSON, with the type in the manifest. Akka's JSON serializer
/// has the same identifier, but writes no manifest and looks for the type inside the JSON.
/// </summary>
internal sealed class PlainJsonPayloads(ExtendedActorSystem system)
{
    private const int JsonSerializerId = 1;

    private readonly JsonSerializerOptions _options = new()
    {
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Converters = { new ActorPaths(system) },
    };

    public static bool Matches(int serializer, string manifest) => serializer == JsonSerializerId && manifest.Length > 0;

    public object Read(string manifest, ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, Type.GetType(manifest, throwOnError: true)!, _options)
        ?? throw new JsonException($"A stored {manifest} is null.");

    private sealed class ActorPaths(ExtendedActorSystem system) : JsonConverter<IActorRef>
    {
        public override IActorRef Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            system.Provider.ResolveActorRef(reader.GetString());

        public override void Write(Utf8JsonWriter writer, IActorRef value, JsonSerializerOptions options) =>
            writer.WriteStringValue(AkkaSerialization.SerializedActorPath(value));
    }
}
