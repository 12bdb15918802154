using Cluster.Buckets;
using MongoDB.Bson;
using MongoDB.Bson.IO;

namespace Cluster.Scenarios.Corpus.Shared;

internal static class BucketLines
{
    private static readonly JsonWriterSettings WithTypes = new() { OutputMode = JsonOutputMode.CanonicalExtendedJson };

    /// <summary>All documents, and then those that the index of cities finds.</summary>
    public static string[] Of(Bucket bucket) =>
    [
        .. bucket.Find(new BucketQuery("{}") { Sort = "_id" }).Select(document => document.ToJson(WithTypes)),
        .. bucket.Find(new BucketQuery("""{"city": "London"}""")).Select(document => $"London: {document["_id"]}").Order(),
    ];
}
