using System.Linq.Expressions;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Collections;
using Cluster.Client.Subscriptions;
using MongoDB.Bson;

namespace Cluster.Client;

/// <summary>
/// Collects a handler's writes of documents, which commit together as those of a <see cref="DocumentBatch"/> do. Read with
/// <see cref="GetAsync"/>, because the store does not have them yet. A collection has the name of its class, unless a call names another.
/// </summary>
public sealed class DocumentWriter
{
    private readonly DocumentStore _store;
    private readonly CancellationToken _cancellation;
    private readonly List<CollectionWrite> _checks = [], _writes = [];

    /// <summary>Each document that was read or written, as it is after the writes. Null if it does not exist then.</summary>
    private readonly Dictionary<(string Collection, BsonValue Id), BsonDocument?> _known = [];

    /// <summary>The collections with writes whose documents are not known.</summary>
    private readonly HashSet<string> _changedByQuery = [];

    /// <summary>What was deleted, with a null id for a whole collection. A later upsert must not keep its stored members.</summary>
    private readonly HashSet<(string Collection, BsonValue? Id)> _deleted = [];

    internal DocumentWriter(DocumentStore store, CancellationToken cancellation)
    {
        _store = store;
        _cancellation = cancellation;
    }

    /// <summary>The checks come first, where only another writer can fail them.</summary>
    internal IEnumerable<CollectionWrite> Writes => _checks.Concat(_writes);

    internal IEnumerable<string?> WrittenCollections => _writes.Select(write => write.Collection).Distinct();

    /// <summary>
    /// The object as the earlier writes leave it, or null. If another writer changes it before the commit, the handler runs again.
    /// </summary>
    /// <exception cref="InvalidOperationException">An UpdateAll or DeleteAll of this collection precedes it in the commit.</exception>
    public async Task<T?> GetAsync<T>(object id, string? collection = null) where T : class
    {
        var documents = _store.Collection<T>(collection);
        var handle = documents.Handle;
        if (_changedByQuery.Contains(handle.Name))
            throw new WriteConflictException($"GetAsync cannot see what UpdateAll or DeleteAll do to {handle.Name}. Use only one way.");
        var storedId = handle.Form.StoreId(id);
        if (!_known.TryGetValue((handle.Name, storedId), out var document))
        {
            var found = await documents.GetRawAsync(id, _cancellation).ConfigureAwait(false);
            _checks.Add(found is null
                ? handle.Expecting(CollectionHandle.WithIds([storedId]), 0)
                : handle.Unchanged(found.Document[RawBson.IdName], found.Version));
            _known[(handle.Name, storedId)] = document = found?.Document;
        }

        return document is null ? null : (T)handle.Form.Read(RawBson.Encode(document));
    }

    /// <summary>An object whose id is 0, null or empty gets one. An id that is taken fails the commit.</summary>
    public DocumentWriter Insert<T>(T document, string? collection = null) where T : class
    {
        var handle = _store.Collection<T>(collection).Handle;
        _writes.Add(handle.Insert([document]));
        if (handle.Form.Key?.IsUnset(document) == false) Remember(handle, handle.Form.Write(document));
        return this;
    }

    /// <summary>Replaces the document with the object's id, or inserts the object.</summary>
    public DocumentWriter Upsert<T>(T document, string? collection = null) where T : class
    {
        ArgumentNullException.ThrowIfNull(document);
        var handle = _store.Collection<T>(collection).Handle;
        if (handle.Form.RequiredKey.IsUnset(document)) return Insert(document, collection);
        var written = handle.Form.Write(document);
        bool isAbsent = _known.TryGetValue((handle.Name, written[RawBson.IdName]), out var before) && before is null;
        bool wasDeleted = _deleted.Contains((handle.Name, written[RawBson.IdName])) || _deleted.Contains((handle.Name, null));
        _writes.Add(isAbsent || wasDeleted
            ? handle.ReplaceWhole(handle.Form.AsNew(written), ifVersion: null)
            : Repeatable(handle.Upsert(document), handle, written));
        Remember(handle, written);
        return this;
    }

    public DocumentWriter Delete<T>(object id, string? collection = null) where T : class
    {
        var handle = _store.Collection<T>(collection).Handle;
        _writes.Add(handle.Delete(id, ifVersion: null));
        _known[(handle.Name, handle.Form.StoreId(id))] = null;
        _deleted.Add((handle.Name, handle.Form.StoreId(id)));
        return this;
    }

    public DocumentWriter UpdateAll<T>(Expression<Func<T, bool>> where, Action<UpdateBuilder<T>> update, string? collection = null)
        where T : class => AddByQuery(_store.Collection<T>(collection).Where(where).Update(update, expect: null));

    /// <param name="where">Null deletes all documents of the collection.</param>
    public DocumentWriter DeleteAll<T>(Expression<Func<T, bool>>? where = null, string? collection = null) where T : class
    {
        var documents = _store.Collection<T>(collection);
        if (where is null) _deleted.Add((documents.Name, null));
        return AddByQuery((where is null ? documents : documents.Where(where)).Delete(expect: null));
    }

    private DocumentWriter AddByQuery(CollectionWrite write)
    {
        _writes.Add(write);
        _changedByQuery.Add(write.Collection!);
        return this;
    }

    private void Remember(CollectionHandle handle, BsonDocument written) => _known[(handle.Name, written[RawBson.IdName])] = written;

    /// <summary>
    /// An upsert keeps the stored members that its class lacks. A batch refuses a second write of such a document. A handler cannot
    /// choose which changes share a commit, so here each of its upserts keeps them.
    /// </summary>
    private static CollectionWrite Repeatable(CollectionWrite upsert, CollectionHandle handle, BsonDocument written) =>
        upsert with { Decided = new Replacement(handle, written, ifVersion: null) { MayFollowOwnWrites = true } };
}
