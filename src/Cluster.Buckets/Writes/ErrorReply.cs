using System.Text;
using ClusterConnections;
using MongoDB.Bson;

namespace Cluster.Buckets.Writes;

/// <summary>An error as a document, for HTTP and for receipts.</summary>
internal static class ErrorReply
{
    public static BsonDocument Of(BucketException e) => new()
    {
        { "error", Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(e.Message)) }, // A quotation may end in half a character.
        { "code", e.Error.ToString() },
        { "documentIndex", e.DocumentIndex ?? 0, e.DocumentIndex is not null },
        { "commandIndex", e.CommandIndex ?? 0, e.CommandIndex is not null },
        { "documentId", e.DocumentId as BsonValue, e.DocumentId is BsonValue },
        { "time", e.BucketTime ?? 0, e.BucketTime is not null },
    };

    /// <summary>Adds the detail, which a receipt does not store.</summary>
    public static BsonDocument ForHttp(BucketException e) => Of(e).Add("detail", e.Detail.ToString(), e.Detail != BucketErrorDetail.None);

    /// <summary>Null for other text, such as a proxy's.</summary>
    public static BucketException? Parse(string json) =>
        json.StartsWith("{\"error\":\"", StringComparison.Ordinal) && json.EndsWith("}\n", StringComparison.Ordinal)
            ? Read(JsonInput.ParseDocument(json))
            : null;

    public static BucketException? Read(BsonDocument reply) =>
        reply.GetValue("code", null) is BsonString code && Enum.TryParse(code.Value, out BucketError error)
            ? new BucketException(error, reply["error"].AsString)
            {
                DocumentIndex = reply.GetValue("documentIndex", null)?.ToInt32(),
                CommandIndex = reply.GetValue("commandIndex", null)?.ToInt32(),
                DocumentId = reply.GetValue("documentId", null),
                BucketTime = reply.GetValue("time", null)?.ToInt64(),
                Detail = DetailOf(reply, error),
            }
            : null;

    private static BucketErrorDetail DetailOf(BsonDocument reply, BucketError error)
    {
        if (reply.GetValue("detail", null) is BsonString sent)
            return Enum.TryParse(sent.Value, out BucketErrorDetail detail) ? detail : BucketErrorDetail.None;

        // A node of 0.6.0 sends no detail.
        string message = reply["error"].AsString;
        return error switch
        {
            BucketError.NotFound when FixedWording.IsNoBucket(message) => BucketErrorDetail.NoBucket,
            BucketError.InvalidInput when FixedWording.IsUnknownName(message) => BucketErrorDetail.UnknownName,
            _ => BucketErrorDetail.None,
        };
    }
}
