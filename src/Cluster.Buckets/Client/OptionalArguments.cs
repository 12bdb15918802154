using MongoDB.Bson;

namespace Cluster.Buckets.Client;

internal static class OptionalArguments
{
    /// <summary>Sends a write with one more argument, unless that is empty or the node is of a release that lacks it.</summary>
    public static async Task<BsonDocument> WriteAsync(
        this IBucketChannel channel, string command, BsonDocument arguments, (string Name, BsonDocument Value) optional,
        CancellationToken cancellation)
    {
        var all = optional.Value.ElementCount == 0 ? arguments : new BsonDocument(arguments.Elements).Add(optional.Name, optional.Value);
        try
        {
            return await channel.WriteAsync(command, all, cancellation).ConfigureAwait(false);
        }
        catch (BucketException e) when (e.Message.StartsWith($"unknown argument \"{optional.Name}\"", StringComparison.Ordinal))
        {
            return await channel.WriteAsync(command, arguments, cancellation).ConfigureAwait(false);
        }
    }
}
