using System.Linq.Expressions;
using Cluster.Buckets;
using Cluster.Buckets.Collections;

namespace Cluster.Client;

/// <summary>
/// Collects a handler's writes of documents. They act in their order, and commit together. Read with <see cref="GetAsync"/>, because the
/// store does not have them yet. A collection has the name of its class, unless a call names another.
/// </summary>
public sealed class DocumentWriter
{
    private readonly DocumentStore _store;

    internal DocumentWriter(DocumentStore store, CancellationToken cancellation)
    {
        _store = store;
        Writes = new(cancellation);
    }

    internal OrderedWrites Writes { get; }

    /// <summary>
    /// The object as the earlier writes leave it, or null. If another writer changes it before the commit, the handler runs again.
    /// </summary>
    public async Task<T?> GetAsync<T>(object id, string? collection = null) where T : class
    {
        var handle = _store.Collection<T>(collection).Handle;
        return await Writes.GetAsync(handle, id).ConfigureAwait(false) is { } bson ? (T)handle.Form.Read(bson) : null;
    }

    /// <summary>An object whose id is 0, null or empty gets one. An id that is taken fails the commit.</summary>
    public DocumentWriter Insert<T>(T document, string? collection = null) where T : class =>
        Add<T>(collection, documents => documents.Handle.Insert([document]));

    /// <summary>Replaces the document with the object's id, or inserts the object.</summary>
    public DocumentWriter Upsert<T>(T document, string? collection = null) where T : class =>
        Add<T>(collection, documents => documents.Handle.Upsert(document));

    public DocumentWriter Delete<T>(object id, string? collection = null) where T : class
    {
        Writes.Delete(_store.Collection<T>(collection).Handle, id);
        return this;
    }

    public DocumentWriter UpdateAll<T>(Expression<Func<T, bool>> where, Action<UpdateBuilder<T>> update, string? collection = null)
        where T : class => Add<T>(collection, documents => documents.Where(where).Update(update, expect: null));

    /// <param name="where">Null deletes all documents of the collection.</param>
    public DocumentWriter DeleteAll<T>(Expression<Func<T, bool>>? where = null, string? collection = null) where T : class =>
        Add<T>(collection, documents => (where is null ? documents : documents.Where(where)).Delete(expect: null));

    private DocumentWriter Add<T>(string? collection, Func<DocumentCollection<T>, CollectionWrite> write) where T : class
    {
        var documents = _store.Collection<T>(collection);
        Writes.Add(documents.Handle, write(documents));
        return this;
    }
}
