using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>One write of a collection, which is sent alone or as a step of a batch.</summary>
/// <param name="Complete">Gets the reply after the commit, and gives new objects their numbers.</param>
internal sealed record CollectionWrite(string Command, BsonDocument Arguments, Action<BsonDocument>? Complete = null)
{
    /// <summary>Commits all writes or none. Returns their replies.</summary>
    public static async Task<BsonDocument[]> CommitAsync(
        IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, CancellationToken cancellation)
    {
        var steps = new BsonArray(writes.Select(write => new BsonDocument(write.Arguments.Elements).Add("command", write.Command)));
        var reply = await channel.WriteAsync("transaction", new("commands", steps), cancellation).ConfigureAwait(false);
        BsonDocument[] results = [.. reply["results"].AsBsonArray.Cast<BsonDocument>()];
        foreach (var (write, result) in writes.Zip(results)) write.Complete?.Invoke(result);
        return results;
    }

    public async Task<BsonDocument> RunAsync(IBucketChannel channel, CancellationToken cancellation)
    {
        var reply = await channel.WriteAsync(Command, Arguments, cancellation).ConfigureAwait(false);
        Complete?.Invoke(reply);
        return reply;
    }
}
