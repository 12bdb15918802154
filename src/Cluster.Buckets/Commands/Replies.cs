using System.Text.Json;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Commands;

/// <summary>The BSON of a command's reply, such as a <see cref="BucketStatus"/> or a <see cref="QueryPlan"/>.</summary>
internal static class Replies
{
    public static byte[] Encode(object reply) => RawBson.Encode(
        reply as BsonDocument ?? JsonInput.Parse(JsonSerializer.SerializeToUtf8Bytes(reply, JsonSerializerOptions.Web)).AsBsonDocument);

    public static T Decode<T>(byte[] bson) => (T)PlainJson.Read(bson, JsonSerializerOptions.Web.GetTypeInfo(typeof(T)))!;
}
