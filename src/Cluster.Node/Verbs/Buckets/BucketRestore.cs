using Cluster.Buckets;
using Cluster.Buckets.Client;
using Cluster.Node.Verbs.Archive;
using Cluster.Server.PageLogs;
using Cluster.Sqlite.Client;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>`archive restore --bucket NAME`: brings the documents of a past moment into a running cluster, or into a file.</summary>
internal sealed class BucketRestore(ArchivedMoment moment, string name, TextWriter output, CancellationToken cancellation)
{
    public static Task<int> RunAsync(Recovery.RestoreJob job, Recovery.NamedData.Documents named, CancellationToken cancellation) =>
        new BucketRestore(job.Moment, named.Bucket, Console.Out, cancellation)
            .IntoClusterAsync(job.Address, job.NewName ?? named.Bucket, named.Collection, !job.Review.Replaces);

    public static Task<int> ToFileAsync(
        ArchivedMoment moment, string name, string path, TextWriter output, CancellationToken cancellation) =>
        new BucketRestore(moment, name, output, cancellation).ToFileAsync(path);

    public async Task<int> ToFileAsync(string path)
    {
        if (Path.Exists(path)) throw new NodeRefusedException($"--to: {path} exists; name a new file");
        var beside = moment with { Scratch = Path.GetDirectoryName(Path.GetFullPath(path)) };
        using var archived = await ArchivedBucket.ReadAsync(beside, name, cancellation).ConfigureAwait(false);
        bool hadExpiry = archived.Bucket.HasExpiry;
        if (hadExpiry) archived.Bucket.PromoteWithoutExpiry();
        archived.MoveTo(path);
        output.WriteLine($"{path} is the bucket {name} as it was at {moment.Request}; `cluster bucket` reads it");
        if (hadExpiry) output.WriteLine("the file has no expiry, so that it shows all those documents");
        return ExitCode.Ok;
    }

    /// <param name="collection">Null for all.</param>
    public async Task<int> IntoClusterAsync(string address, string targetName, string? collection, bool onlyMissing)
    {
        if (!PageLogName.IsValid(targetName)) throw new NodeRefusedException($"expected a bucket name of {PageLogName.Rule}");
        var nodes = BucketAddresses.Parse(AdminClient.UrlOf(address).AbsoluteUri, targetName);
        using var handler = AdminClient.NewHandler(followsRedirects: false);
        try
        {
            // Reading the archive may take hours, so the target is checked first.
            using (var check = new ClusterChannel(nodes, new() { Handler = handler, RetryFor = TimeSpan.FromSeconds(10) }))
                await check.ReadAllAsync("status", [], cancellation).ConfigureAwait(false);
            using var archived = await ArchivedBucket.ReadAsync(moment, name, cancellation).ConfigureAwait(false);
            using var target = new ClusterChannel(nodes, new() { Handler = handler });
            if (collection is null) await PassOnMappingAsync(archived.Bucket, target, nodes, handler).ConfigureAwait(false);
            return await WriteAsync(archived.Bucket, target, collection, onlyMissing, $"{targetName} at {address}").ConfigureAwait(false);
        }
        catch (BucketException e)
        {
            moment.Errors.WriteLine($"cluster: {e.Message}; the documents written so far remain, and another run writes the rest");
            return ExitCode.Failed;
        }
    }

    /// <summary>The target takes the mapping of the archived documents, or refuses if it has another.</summary>
    private async Task PassOnMappingAsync(Bucket past, ClusterChannel target, NodeRing nodes, HttpMessageHandler handler)
    {
        if (past.ReadCatalog().Collections.IsPublished || past.RecordedMapping == 0) return;
        var nothing = new BsonDocument("commands", new BsonArray());

        // Only a bucket that exists records it.
        await target.WriteAsync("transaction", nothing, cancellation).ConfigureAwait(false);
        using var naming = new ClusterChannel(nodes, new() { Handler = handler }) { Mapping = past.RecordedMapping };
        await naming.WriteAsync("transaction", nothing, cancellation).ConfigureAwait(false);
    }

    private async Task<int> WriteAsync(Bucket past, ClusterChannel target, string? collection, bool onlyMissing, string place)
    {
        var collections = past.Status.Collections;
        if (collection is not null && collections?.Contains(collection) != true)
            throw new NodeRefusedException($"{name} had no collection {collection} at {moment.Request}; nothing was changed");
        string?[] chosen = collection is null && collections is not null ? [.. collections] : [collection];
        long failures = 0;
        foreach (string? one in chosen)
        {
            var restore = new DocumentRestore(past, target, one, onlyMissing, moment.Errors, cancellation);
            await restore.RunAsync().ConfigureAwait(false);
            failures += restore.Failures;
            string kept = restore.Kept > 0 ? $"; {restore.Kept} exist and were left alone" : "";
            string what = one is null ? "documents" : $"documents of {one}";
            output.WriteLine($"{restore.Written} {what} were written to {place} as they were at {moment.Request}{kept}");
        }

        if (past.CountExpired() is > 0 and var expired)
            moment.Errors.WriteLine($"cluster: {expired} documents have expired since, and stay deleted; --to FILE has them");
        return failures == 0 ? ExitCode.Ok : ExitCode.Failed;
    }
}
