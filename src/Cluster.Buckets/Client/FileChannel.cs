using System.Runtime.CompilerServices;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;
using Cluster.Platform.Threading;
using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>Runs commands on a file, never on the caller's thread.</summary>
internal sealed class FileChannel(Bucket bucket, bool ownsBucket) : IBucketChannel
{
    private readonly WriteQueue _writes = new(commit => commit(bucket), bucket.BusyTimeout);

    public async IAsyncEnumerable<byte[]> ReadAsync(
        string command, BsonDocument arguments, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var results = new CommandResults(BucketCommands.Parse(command, arguments), bucket, cancellation);
        while (!results.IsAtEnd)
        {
            foreach (byte[] result in await WorkerPool.Shared.RunAsync(results.ReadSome, cancellation).ConfigureAwait(false))
                yield return result;
        }
    }

    public Task<List<byte[]>> ReadAllAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
        ReadAsync(command, arguments, cancellation).ToListAsync(cancellation).AsTask();

    public async Task<BsonDocument> WriteAsync(string command, BsonDocument arguments, CancellationToken cancellation) => RawBson.Decode(
        await _writes.RunAsync(new BucketWrite(BucketCommands.ParseWrite(command, arguments), null, cancellation)).ConfigureAwait(false));

    public IAsyncEnumerable<BucketChange> WatchAsync(string? collection, ChangeCursor after, CancellationToken cancellation) =>
        bucket.FollowAsync(collection, after, cancellation);

    public void Dispose()
    {
        if (ownsBucket) bucket.Dispose();
    }
}
