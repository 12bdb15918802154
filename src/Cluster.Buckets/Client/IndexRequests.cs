using MongoDB.Bson;

namespace Cluster.Buckets.Client;

internal static class IndexRequests
{
    /// <summary>Runs the command index with the rules of <see cref="LoadedKeys"/>. Returns whether it has built the index.</summary>
    public static async Task<bool> EnsureIndexAsync(
        this IBucketChannel channel, BsonDocument arguments, BsonDocument rules, CancellationToken cancellation)
    {
        var withRules = new BsonDocument(arguments.Elements).Add(LoadedKeys.Argument, rules, rules.ElementCount > 0);
        try
        {
            return (await channel.WriteAsync("index", withRules, cancellation).ConfigureAwait(false))["created"].AsBoolean;
        }
        catch (BucketException e) when (e.Message.StartsWith($"unknown argument \"{LoadedKeys.Argument}\"", StringComparison.Ordinal))
        {
            // A node of 0.5.0 compares only the stored keys.
            return (await channel.WriteAsync("index", arguments, cancellation).ConfigureAwait(false))["created"].AsBoolean;
        }
    }
}
