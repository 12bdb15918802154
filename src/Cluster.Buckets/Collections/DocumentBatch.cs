using Cluster.Buckets.Client;
using Cluster.Buckets.Collections;

namespace Cluster.Buckets;

/// <summary>
/// A transaction: writes to any collections of one store, which commit together or not at all. Each sees those before it. An object is
/// taken as it is when it is added. Nothing is written or locked before <see cref="CommitAsync"/>. It serves one thread at a time.
/// </summary>
public sealed class DocumentBatch
{
    private readonly IBucketChannel _channel;
    private readonly List<CollectionWrite> _writes = [];
    private readonly HashSet<object> _unnumbered = new(ReferenceEqualityComparer.Instance);
    private bool _hasEnded;

    internal DocumentBatch(IBucketChannel channel) => _channel = channel;

    /// <summary>A generated number is set by the commit, and any other id at once.</summary>
    public DocumentBatch Insert<T>(DocumentCollection<T> collection, T document) where T : class =>
        Add(collection, () => collection.Handle.Insert([Once(collection, document)]));

    /// <inheritdoc cref="DocumentCollection{T}.ReplaceAsync"/>
    public DocumentBatch Replace<T>(DocumentCollection<T> collection, T document, string? ifVersion = null) where T : class =>
        Add(collection, () => collection.Handle.Replace(document, ifVersion));

    public DocumentBatch Upsert<T>(DocumentCollection<T> collection, T document) where T : class =>
        Add(collection, () => collection.Handle.Upsert(Once(collection, document)));

    /// <param name="ifVersion">Fail with <see cref="BucketError.Conflict"/> unless the document still has this version.</param>
    public DocumentBatch Delete<T>(DocumentCollection<T> collection, object id, string? ifVersion = null) where T : class =>
        Add(collection, () => collection.Handle.Delete(id, ifVersion));

    /// <param name="expect">With another number of matches, the batch fails with <see cref="BucketError.UnexpectedCount"/>.</param>
    public DocumentBatch UpdateAll<T>(DocumentQuery<T> query, Action<UpdateBuilder<T>> update, long? expect = null) where T : class =>
        Add(query, () => query.Update(update, expect));

    /// <inheritdoc cref="UpdateAll"/>
    public DocumentBatch DeleteAll<T>(DocumentQuery<T> query, long? expect = null) where T : class =>
        Add(query, () => query.Delete(expect));

    /// <summary>A batch commits once. If one of its writes is refused, <see cref="BucketException.CommandIndex"/> says which.</summary>
    public async Task CommitAsync(CancellationToken cancellation = default)
    {
        CheckOpen();
        _hasEnded = true;
        if (_writes.Count > 0) await CollectionWrite.CommitAsync(_channel, _writes, cancellation).ConfigureAwait(false);
    }

    /// <summary>A write that cannot be added ends the batch, so that the others cannot commit without it.</summary>
    private DocumentBatch Add<T>(DocumentQuery<T> target, Func<CollectionWrite> make) where T : class
    {
        CheckOpen();
        _hasEnded = true;
        ArgumentNullException.ThrowIfNull(target);
        if (target.Handle.Channel != _channel) throw BucketException.Invalid($"{target.Handle.Name} belongs to another store");
        _writes.Add(make());
        _hasEnded = false;
        return this;
    }

    /// <summary>An object gets its number only from the commit, so a second write of it would insert a second document.</summary>
    private T Once<T>(DocumentCollection<T> collection, T document) where T : class =>
        document is not null && collection.Handle.Form.Key?.IsUnset(document) == true && !_unnumbered.Add(document)
            ? throw BucketException.Invalid($"the batch already inserts this {typeof(T).Name}; first give it an id from NextIdAsync")
            : document!;

    private void CheckOpen()
    {
        if (_hasEnded) throw new InvalidOperationException("The batch has ended: it was sent, or a write could not be added.");
    }
}
