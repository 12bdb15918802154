using Cluster.Buckets;
using Cluster.Buckets.Documents;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>`archive restore --bucket NAME`: brings the documents of a past moment into a running cluster, or into a file.</summary>
internal static class BucketRestore
{
    public static async Task<int> ToFileAsync(
        ArchivedMoment moment, string name, string path, TextWriter output, CancellationToken cancellation)
    {
        if (Path.Exists(path)) throw new NodeRefusedException($"--to: {path} exists; name a new file");
        var beside = moment with { Scratch = Path.GetDirectoryName(Path.GetFullPath(path)) };
        using var archived = await ArchivedBucket.ReadAsync(beside, name, ArchivedBucket.AsFile, cancellation);
        if (!archived.Exists) throw NoBucket(moment, name);
        bool hadExpiry = archived.Bucket.HasExpiry;
        if (hadExpiry) archived.Bucket.PromoteWithoutExpiry();
        archived.MoveTo(path);
        output.WriteLine($"{path} is the bucket {name} as it was at {moment.Request}; `cluster bucket` reads it");
        if (hadExpiry) output.WriteLine("the file has no expiry, so that it shows all those documents");
        return ExitCode.Ok;
    }

    public static async Task<int> RunAsync(RestoreJob job, NamedData.Documents named, CancellationToken cancellation)
    {
        string name = job.NewName ?? named.Bucket;
        using var live = new LiveBucket(job.Address, name);
        try
        {
            await live.CheckAsync(cancellation);
            using var archived = await ArchivedBucket.ReadAsync(job.Moment, named.Bucket, ArchivedBucket.AsCopy, cancellation);
            if (!archived.Exists) throw NoBucket(job.Moment, named.Bucket);
            using var past = archived.Bucket.OpenState();
            var chosen = Choose(past, named, job.Moment);
            var restores = chosen.ConvertAll(one => new DocumentRestore(past, new(live.Channel, one.Name, cancellation), job.Review));
            foreach (var restore in restores) await restore.CompareAsync();
            if (!job.Review.MayWrite()) return job.Review.Code;

            await live.TakeMappingAsync(past.Own, cancellation);
            foreach (var restore in restores) await restore.WriteAsync();
            string what = chosen.FindAll(one => one is { Name: not null, DocumentRoot: not 0 }) switch
            {
                [] => "documents",
                [var only] => $"documents of {only.Name}",
                var several => $"documents of {several.Count} collections",
            };
            long written = restores.Sum(restore => restore.Written);
            job.Review.Finish($"{written} {what} were written to {name} at {job.Address} as they were at {job.Moment.Request}");
            return job.Review.Code;
        }
        catch (BucketException e)
        {
            job.Moment.Errors.WriteLine($"cluster: {e.Message}; the documents written so far remain, and another run writes the rest");
            return ExitCode.Failed;
        }
    }

    private static NodeRefusedException NoBucket(ArchivedMoment moment, string name) =>
        new($"the archive has no bucket {name} at {moment.Request}; nothing was changed");

    /// <summary>A whole bucket includes its dropped collections, whose ids must not be generated again.</summary>
    private static List<Catalog> Choose(StoredState past, NamedData.Documents named, ArchivedMoment moment)
    {
        if (named.Collection is null) return past.Own.Collections.IsPublished ? past.Collections : [past.Own];
        return past.Collections.Find(one => one.Name == named.Collection && one.DocumentRoot != 0) is { } found
            ? [found]
            : throw new NodeRefusedException(
                $"{named.Bucket} had no collection {named.Collection} at {moment.Request}; nothing was changed");
    }
}
