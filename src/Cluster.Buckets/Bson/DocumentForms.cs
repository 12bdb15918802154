using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>The forms in which a bucket takes and returns a document: a BsonDocument, JSON in a string, and BSON in a byte[].</summary>
internal static class DocumentForms
{
    private const string Advice =
        "keep objects in the collections of a DocumentStore, and move stored ones there with DocumentStore.ConvertBucketAsync";

    public static BsonDocument ToDocument(object? value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (value is BsonValue bson) return JsonInput.AsDocument(bson, "a document");
        if (value is string json) return JsonInput.ParseDocument(json);
        if (value is not byte[] bytes) throw Refusal(value.GetType());
        RawBson.Validate(bytes);
        return RawBson.Decode(bytes);
    }

    public static byte[] Encode(object? value) => value as byte[] ?? RawBson.Encode(ToDocument(value));

    /// <summary>Ask for it before the call does anything, so that another type fails also without a match, and changes nothing.</summary>
    public static Func<byte[], T> DecoderOf<T>()
    {
        if (typeof(T) == typeof(byte[])) return static bson => (T)(object)bson;
        if (typeof(T) == typeof(BsonDocument)) return static bson => (T)(object)RawBson.Decode(bson);
        if (typeof(T) == typeof(string)) return static bson => (T)(object)JsonText.Of(RawValue.Document(bson));
        throw Refusal(typeof(T));
    }

    /// <summary>For a request in which a client of an earlier release stores or loads objects outside collections.</summary>
    public static BucketException TypedCall() => BucketException.Invalid($"a bucket serves no typed calls; {Advice}");

    private static BucketException Refusal(Type type) => BucketException.Invalid(
        $"a document of a bucket is a BsonDocument, a string with JSON or a byte[] with BSON, not {type.Name}; {Advice}");
}
