using Cluster.Buckets;
using Cluster.Buckets.Collections;

namespace Cluster.Client.Subscriptions;

/// <summary>Keeps the progress in a document, whose write is the first of each transaction.</summary>
internal sealed class DocumentTarget(ClusterClient client, string store, string name) : ITarget<DocumentWriter>
{
    private readonly DocumentCollection<Entry> _entries = client.GetDocuments(store).Collection<Entry>(Progress.Place);

    public string Rules => $"bucket:{store}";

    public async Task<string?> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            return (await _entries.GetAsync(name, cancellation).ConfigureAwait(false))?.Progress;
        }
        catch (BucketException refusal) when (refusal.Error == BucketError.InvalidInput)
        {
            // An older node refuses the collection's name.
            throw new InvalidOperationException($"Its progress cannot be read. Are all nodes upgraded? {refusal.Message}", refusal);
        }
    }

    public async Task<bool> TryCommitAsync(Commit<DocumentWriter> commit, SubscriptionContext context)
    {
        var writer = new DocumentWriter(client.GetDocuments(store), context.CancellationToken);
        await commit.RunStepsAsync(writer, context.CancellationToken).ConfigureAwait(false);
        foreach (string collection in writer.Writes.WrittenCollections) commit.Check(new Written.Collection(store, collection));
        var steps = await writer.Writes.ToStepsAsync().ConfigureAwait(false);
        var (id, expected) = (name, commit.Expected);
        var progress = expected is null
            ? _entries.Handle.Insert([new Entry { Id = id, Progress = commit.Next }])
            : _entries.Where(entry => entry.Id == id && entry.Progress == expected)
                .Update(update => update.Set(entry => entry.Progress, commit.Next), expect: 1);
        try
        {
            await CollectionWrite.CommitAsync(_entries.Handle.Channel, [progress, .. steps], context.CancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (BucketException e) when (e is { CommandIndex: 0, Error: BucketError.DuplicateKey or BucketError.UnexpectedCount })
        {
            return false;
        }
        catch (BucketException e) when (e is { CommandIndex: > 0, Error: BucketError.InvalidInput })
        {
            // Among these is a filter that the client runs, and that meets a document whose id the store has yet to generate.
            throw new WriteConflictException(e.Message, e);
        }
    }

    private sealed class Entry
    {
        public required string Id { get; init; }

        public required string Progress { get; set; }
    }
}
