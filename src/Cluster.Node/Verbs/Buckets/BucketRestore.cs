using Cluster.Buckets;
using Cluster.Buckets.Client;
using Cluster.Buckets.Legacy;
using Cluster.Node.Verbs.Archive;
using Cluster.Server.PageLogs;
using Cluster.Sqlite.Client;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>`archive restore --bucket NAME`: brings the documents of a past moment into a running cluster, or into a file.</summary>
internal sealed class BucketRestore(ArchivedMoment moment, string name, TextWriter output, CancellationToken cancellation)
{
    public async Task<int> ToFileAsync(string path)
    {
        if (Path.Exists(path)) throw new NodeRefusedException($"--to: {path} exists; name a new file");
        var beside = moment with { Scratch = Path.GetDirectoryName(Path.GetFullPath(path)) };
        using var archived = await ArchivedBucket.ReadAsync(beside, name, cancellation).ConfigureAwait(false);
        archived.MoveTo(path);
        output.WriteLine($"{path} is the bucket {name} as it was at {moment.Request}; `cluster bucket` reads it");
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
            using var target = Connect(nodes, handler, archived.Bucket);
            return await WriteAsync(archived.Bucket, target, collection, onlyMissing, $"{targetName} at {address}").ConfigureAwait(false);
        }
        catch (BucketException e)
        {
            moment.Errors.WriteLine($"cluster: {e.Message}; the documents written so far remain, and another run writes the rest");
            return ExitCode.Failed;
        }
    }

    /// <summary>The requests name the mapping of an older bucket. The target takes it, or refuses if it has another.</summary>
    private ClusterChannel Connect(NodeRing nodes, HttpMessageHandler handler, Bucket past)
    {
        byte recorded = past.ReadCatalog() is { Collections.IsPublished: false } own ? own.Recorded : (byte)0;
        if (recorded == 0) return new ClusterChannel(nodes, new() { Handler = handler });
        var mapping = Mapping.Read(recorded);
        if (mapping.IsUnsettled) throw new NodeRefusedException($"{name} was being converted at {moment.Request}; choose another moment");
        var channel = new ClusterChannel(nodes, new() { Handler = handler, Mapping = mapping.Version, NativeValues = mapping.IsNative });
        _ = channel.Types.Mapping; // It is named once it was used.
        return channel;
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

        if (CountExpired(past) is > 0 and var expired)
            moment.Errors.WriteLine($"cluster: {expired} of them have expired, and will be deleted again; --to FILE keeps them");
        return failures == 0 ? ExitCode.Ok : ExitCode.Failed;
    }

    private static int CountExpired(Bucket past) => past.ReadCatalog().ExpiredAt(TimeProvider.System.GetUtcNow())
        .SelectMany(query => past.Find(query with { Pick = [] })).Select(document => document[0]).Distinct().Count();
}
