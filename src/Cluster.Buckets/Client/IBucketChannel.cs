using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>Takes <see cref="BucketCommands"/> to a bucket.</summary>
internal interface IBucketChannel : IDisposable
{
    /// <summary>Yields BSON. It may yield nothing at all for a bucket that was never written.</summary>
    IAsyncEnumerable<byte[]> ReadAsync(string command, BsonDocument arguments, CancellationToken cancellation);

    /// <summary>For a caller that needs nothing before the end, so that a reply which breaks off can always be read again.</summary>
    Task<List<byte[]>> ReadAllAsync(string command, BsonDocument arguments, CancellationToken cancellation);

    Task<BsonDocument> WriteAsync(string command, BsonDocument arguments, CancellationToken cancellation);

    IAsyncEnumerable<BucketChange> WatchAsync(string? collection, ChangeCursor after, CancellationToken cancellation);
}
