using Cluster.Buckets;
using Cluster.Feed;

namespace Cluster.Client.Subscriptions;

internal sealed class CollectionSource<T>(string store, DocumentStore documents, DocumentCollection<T> collection) : Source<Change<T>>
    where T : class
{
    public override string Description => $"collection {collection.Name} of {store}";

    public override FeedSource Feed { get; } = FeedSource.Bucket(store, collection.Name);

    public override string Rules => $"bucket-read:{store}";

    public override bool Delivers(Written written) => written == new Written.Collection(store, collection.Name);

    public override async Task<string?> DescribeAbsenceAsync(CancellationToken cancellation)
    {
        var names = await documents.ListCollectionsAsync(cancellation).ConfigureAwait(false);
        if (names.Contains(collection.Name)) return null;
        return names.Count == 0
            ? $"The bucket {store} does not exist yet, or has no collections."
            : $"The bucket {store} has no collection {collection.Name} yet.";
    }

    public override bool Selects(FeedChange change) => change.Operation is "insert" or "update" or "delete";

    public override Task<List<Change<T>>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context) =>
        Task.FromResult(changes.Select(change => new Change<T>(Load(change.OldDocument), Load(change.NewDocument), change.Time)).ToList());

    private T? Load(ReadOnlyMemory<byte> bson) => bson.IsEmpty ? null : (T)collection.Handle.Form.Read(bson.ToArray());
}
