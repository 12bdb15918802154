using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Untyped JSON, such as that of [JsonExtensionData], has only the text of a UUID, and only the digits of a decimal or a long. So each
/// loaded value is tied to its stored form, and is saved with the types that it was stored with, into whichever object it is copied.
/// </summary>
internal static class FreeJson
{
    private static readonly ConditionalWeakTable<object, BsonValue> Sources = [];

    /// <summary>A JsonElement is a struct. Its copies share only their document, which has no public accessor.</summary>
    private static readonly FieldInfo DocumentOfElement = typeof(JsonElement)
        .GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Single(own => own.FieldType == typeof(JsonDocument));

    /// <param name="start">At the first token of the value.</param>
    public static void Remember(object? loaded, ref Utf8JsonReader start)
    {
        if (PlainJson.MayHideTypes(ref start) && IdentityOf(loaded) is { } identity)
            Sources.AddOrUpdate(identity, PlainJson.ReadStored(ref start));
    }

    /// <summary>Null for JSON that the application has made.</summary>
    public static BsonValue? SourceOf(object? value) =>
        IdentityOf(value) is { } identity && Sources.TryGetValue(identity, out var stored) ? stored : null;

    public static bool IsUnchanged(byte[] json, BsonValue stored)
    {
        byte[] loaded = Encoding.UTF8.GetBytes(JsonText.OfValue(stored, JsonForm.Plain));
        return json.AsSpan().SequenceEqual(JsonSerializer.SerializeToUtf8Bytes(JsonElement.Parse(loaded)));
    }

    /// <summary>For changed JSON: the values that it still has get their stored types.</summary>
    public static BsonValue WithTypesOf(BsonValue stored, byte[] json)
    {
        var changed = new BsonDocument("v", JsonInput.Parse(json, exact: true));
        StoredTypes.Restore(changed, new BsonDocument("v", stored.DeepClone()));
        return changed[0];
    }

    private static object? IdentityOf(object? value) => value is JsonElement ? DocumentOfElement.GetValue(value) : value;
}
