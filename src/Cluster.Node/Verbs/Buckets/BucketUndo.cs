using Cluster.Buckets;
using Cluster.Buckets.Client;
using Cluster.Buckets.Documents;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>
/// `archive undo --bucket NAME` (docs/design/buckets.md#restore-and-undo). A dry run makes the same writes in a temporary copy of the
/// present bucket, so it also meets each refusal of a unique index.
/// </summary>
internal static class BucketUndo
{
    public static async Task<int> RunAsync(UndoJob job, NamedData.Documents named, CancellationToken cancellation)
    {
        using var live = new LiveBucket(job.Address, named.Bucket);
        try
        {
            await live.CheckAsync(cancellation);
            using var before = await ArchivedBucket.ReadAsync(job.Before, named.Bucket, ArchivedBucket.AsCopy, cancellation);
            using var present = await ArchivedBucket.ReadAsync(job.Present, named.Bucket, ArchivedBucket.AsCopy, cancellation);
            using var replayed = new ReplayedBucket(before.Bucket, named.Bucket);
            using (var entries = await ArchivedEntries.OpenAsync(job.Before, before.Log, before.Keys.Folder, cancellation))
                await entries.AdvanceAsync(replayed, job.Before, job.Present, cancellation);
            var past = replayed.State;
            using var scratch = Bucket.CreateScratchFile(present.Keys.Folder);
            var mistakes = await FindMistakesAsync(job, named, past, present, scratch, cancellation);

            using var rehearsal = new FileChannel(present.Bucket, ownsBucket: false);
            if (!job.IsDryRun && past.Own.Mapping != present.Bucket.RecordedMapping && mistakes.Exists(mistake => !mistake.IsDroppedLater))
                await live.TakeMappingAsync(past.Own, cancellation);
            var target = job.IsDryRun ? rehearsal : live.Channel;
            foreach (var one in mistakes) await new CollectionUndo(job, one, past, new(target, one.Name, cancellation)).RunAsync();
            return job.Finish();
        }
        catch (BucketException e)
        {
            job.Present.Errors.WriteLine($"cluster: {e.Message}; what was taken back so far remains, and another run does the rest");
            return ExitCode.Failed;
        }
    }

    private static async Task<List<CollectionMistake>> FindMistakesAsync(
        UndoJob job, NamedData.Documents named, StoredState past, ArchivedBucket present, Stream scratch, CancellationToken cancellation)
    {
        using var after = await ArchivedBucket.ReadAsync(job.After, named.Bucket, ArchivedBucket.AsCopy, cancellation);
        using var history = new ReplayedBucket(after.Bucket, named.Bucket);
        using var entries = await ArchivedEntries.OpenAsync(job.After, after.Log, after.Keys.Folder, cancellation);
        await entries.AdvanceAsync(history, job.After, job.Present, cancellation);
        List<CollectionMistake> mistakes;
        using (var now = present.Bucket.OpenState())
        {
            var left = history.State;
            StoredState[] all = [past, left, now];
            if (all.Any(state => state.HasOwn) && all.Any(state => state.Own.Collections.IsPublished))
            {
                throw new NodeRefusedException($"{named.Bucket} has had both collections and documents outside them since the mistake "
                    + "began; nothing was changed. Restore it under another name: `cluster archive restore --as`");
            }

            mistakes = NamesOf(named, past, left).ConvertAll(name => new CollectionMistake(name, past, left, now, scratch));
            mistakes.RemoveAll(mistake => mistake.IsEmpty);
        }

        if (mistakes.Count == 0) return mistakes;
        history.Watcher = (previous, next, time) => mistakes.ForEach(mistake => mistake.NoteLater(previous, next, time));
        await entries.AdvanceAsync(history, job.Present, job.Present, cancellation);
        if (history.WasDeleted) mistakes.ForEach(mistake => mistake.IsDroppedLater = true);
        return mistakes;
    }

    /// <summary>Null stands for the bucket's own documents.</summary>
    private static List<string?> NamesOf(NamedData.Documents named, StoredState before, StoredState after)
    {
        if (before.Own.Sequence == 0 && after.Own.Sequence == 0)
            throw new NodeRefusedException($"the archive has no bucket {named.Bucket} at --since or at --until; nothing was changed");
        List<string?> all = [.. before.Collections.Concat(after.Collections).Select(one => one.Name).Distinct()];
        if (named.Collection is null) return [null, .. all];
        return all.Contains(named.Collection)
            ? [named.Collection]
            : throw new NodeRefusedException(
                $"{named.Bucket} had no collection {named.Collection} at --since or at --until; nothing was changed");
    }
}
