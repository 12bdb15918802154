using System.Security.Cryptography;
using MongoDB.Bson;

namespace Cluster.Buckets.Commands;

/// <summary>A hash of a document's stored bytes. No writer has to maintain it, so a change by any writer shows in it.</summary>
internal static class DocumentVersion
{
    public const string Argument = "ifVersion";

    /// <summary>In place of a version: the document must only exist.</summary>
    public const string Any = "*";

    private const int HashSize = 16;

    public static byte[] Attach(byte[] bson) =>
        RawBson.Encode(new BsonDocument { ["version"] = Of(bson), ["document"] = RawBson.Decode(bson) });

    /// <summary>If the command names a version, the write first checks that the query has one match, with that version.</summary>
    public static Func<BucketTransaction, BsonDocument> Guard(
        BucketArguments arguments, BucketQuery query, Func<BucketTransaction, BsonDocument> write)
    {
        if (arguments.Optional(Argument) is null) return write;
        string version = arguments.Text(Argument);
        return transaction =>
        {
            string? problem = transaction.Find<byte[]>(query with { Limit = 2, Pick = null, Omit = null }) switch
            {
                [] => "the document does not exist",
                [var found] => version == Any || version == Of(found) ? null : "the document has changed since it was read",
                _ => throw BucketException.Invalid($"\"{Argument}\" needs a filter that matches one document"),
            };
            return problem is null ? write(transaction) : throw new BucketException(BucketError.Conflict, problem);
        };
    }

    public static string Of(byte[] bson) => Convert.ToHexStringLower(SHA256.HashData(bson), 0, HashSize);
}
