using System.Linq.Expressions;
using Cluster.Buckets.Collections;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>The objects of one type, with their own ids, indexes and changes. As a query, it selects all of them. Thread-safe.</summary>
public sealed class DocumentCollection<T> : DocumentQuery<T> where T : class
{
    internal DocumentCollection(CollectionHandle handle) : base(handle, QuerySteps.None)
    {
    }

    public string Name => Handle.Name;

    /// <summary>An object whose id is 0, null or empty gets one. An id that is taken fails with DuplicateKey.</summary>
    public Task InsertAsync(T document, CancellationToken cancellation = default) => InsertManyAsync([document], cancellation);

    /// <summary>Inserts all objects or none.</summary>
    public async Task InsertManyAsync(IEnumerable<T> documents, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(documents);
        await RunAsync(Handle.Insert(documents), cancellation).ConfigureAwait(false);
    }

    /// <summary>Null if no object has that id.</summary>
    public Task<T?> GetAsync(object id, CancellationToken cancellation = default) => LoadAsync(Handle.GetAsync(id, [], cancellation));

    /// <summary>The object with its version, which a later write can require. Null if no object has that id.</summary>
    public async Task<Versioned<T>?> GetVersionedAsync(object id, CancellationToken cancellation = default) =>
        await GetRawAsync(id, cancellation).ConfigureAwait(false) is var (document, version)
            ? new(Load(RawBson.Encode(document)), version)
            : null;

    /// <summary>The document as it is stored, such as one that does not load. Null if none has that id.</summary>
    /// <param name="id">As everywhere, it may be the <see cref="BucketException.DocumentId"/> of an error.</param>
    public async Task<Versioned<BsonDocument>?> GetRawAsync(object id, CancellationToken cancellation = default)
    {
        byte[]? found = await Handle.GetAsync(id, new("versions", true), cancellation).ConfigureAwait(false);
        return found is null ? null : CollectionHandle.WithVersion(found);
    }

    /// <summary>Stores a mended document as it is, in place of the one with its _id. It must load.</summary>
    /// <inheritdoc cref="ReplaceAsync"/>
    public async Task ReplaceRawAsync(BsonDocument document, string? ifVersion = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(document);
        if (!document.Contains(RawBson.IdName)) throw BucketException.Invalid("the document has no _id");
        Load(RawBson.Encode(document));
        await RunAsync(Handle.ReplaceWhole(document, ifVersion ?? DocumentVersion.Any), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Replaces the document with the object's id, and keeps its members that the class does not know. Fails with
    /// <see cref="BucketError.Conflict"/> if there is none.
    /// </summary>
    /// <param name="ifVersion">Fail in the same way unless the document still has this version.</param>
    public async Task ReplaceAsync(T document, string? ifVersion = null, CancellationToken cancellation = default) =>
        await RunAsync(Handle.Replace(document, ifVersion), cancellation).ConfigureAwait(false);

    /// <summary>Replaces the document with the object's id. Without one, it inserts the object. Returns whether it inserted.</summary>
    public async Task<bool> UpsertAsync(T document, CancellationToken cancellation = default) =>
        !(await RunAsync(Handle.Upsert(document), cancellation).ConfigureAwait(false)).GetValue("existed", false).AsBoolean;

    /// <summary>Returns whether the object existed.</summary>
    /// <param name="ifVersion">Fail with <see cref="BucketError.Conflict"/> unless the document still has this version.</param>
    public async Task<bool> DeleteAsync(object id, string? ifVersion = null, CancellationToken cancellation = default) =>
        (await RunAsync(Handle.Delete(id, ifVersion), cancellation).ConfigureAwait(false))["deleted"].ToInt64() > 0;

    /// <summary>
    /// Removes a stored member that the class no longer has from all documents, and returns how many had it. It takes several
    /// transactions, so call it again after a failure.
    /// </summary>
    /// <param name="path">Stored names with dots, such as "fax" or "lines.note". Lists and dictionaries need no step of their own.</param>
    public async Task<long> RemoveMemberAsync(string path, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(path);
        return await MemberRemoval.RunAsync(Handle, FieldPath.Parse(path).Names, cancellation).ConfigureAwait(false);
    }

    /// <summary>Reserves a number, for an object that others must refer to before it is inserted.</summary>
    public async Task<long> NextIdAsync(CancellationToken cancellation = default)
    {
        if (Handle.Form.RequiredKey.NumberMax is null) throw BucketException.Invalid($"the id of {typeof(T).Name} is no int or long");
        var replies = await CollectionWrite.CommitAsync(Handle.Channel, [Handle.Write(CollectionCommands.NextId, [])], cancellation)
            .ConfigureAwait(false);
        return replies[0]["id"].ToInt64();
    }

    /// <summary>
    /// Builds an index unless it exists. Returns whether it was built. It fails if a document has a member of a new index in another form
    /// than the class.
    /// </summary>
    /// <param name="members">
    /// <c>o => o.Mail</c>, <c>o => new { o.City, o.Age }</c>, <c>o => o.Lines.Select(l => l.Sku)</c> or
    /// <c>o => o.Mail.ToLowerInvariant()</c>.
    /// </param>
    /// <param name="unique">
    /// Refuse two objects with equal values. As in SQL, a null equals nothing. Documents that are older than a member may share its value.
    /// </param>
    public async Task<bool> EnsureIndexAsync(
        Expression<Func<T, object?>> members, bool unique = false, CancellationToken cancellation = default) =>
        await new IndexCreation(Handle, IndexOf(members, where: null), cancellation).RunAsync(unique).ConfigureAwait(false);

    /// <summary>The same for the objects that meet a condition. The index serves the queries that repeat that condition.</summary>
    public async Task<bool> EnsureIndexAsync(
        Expression<Func<T, object?>> members, Expression<Func<T, bool>> where, bool unique = false,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(where);
        return await new IndexCreation(Handle, IndexOf(members, where), cancellation).RunAsync(unique).ConfigureAwait(false);
    }

    /// <summary>Returns whether the index existed.</summary>
    public async Task<bool> DropIndexAsync(Expression<Func<T, object?>> members, CancellationToken cancellation = default) =>
        await DropAsync(IndexOf(members, where: null), cancellation).ConfigureAwait(false);

    /// <summary>The same for an index on the objects that meet a condition.</summary>
    public async Task<bool> DropIndexAsync(
        Expression<Func<T, object?>> members, Expression<Func<T, bool>> where, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(where);
        return await DropAsync(IndexOf(members, where), cancellation).ConfigureAwait(false);
    }

    /// <summary>Removes all objects, indexes and changes. Their ids are not used again. Returns whether the collection existed.</summary>
    public async Task<bool> DropAsync(CancellationToken cancellation = default) =>
        await DropAsync(CollectionCommands.Drop, [], cancellation).ConfigureAwait(false);

    /// <summary>The position after the newest change.</summary>
    public async Task<ChangeCursor> GetChangeCursorAsync(CancellationToken cancellation = default) =>
        (await Handle.ReadStatusAsync(cancellation).ConfigureAwait(false))?.ChangeCursor ?? default;

    /// <summary>Streams the changes after a cursor. Fails with <see cref="BucketError.ChangeGap"/> if some are not retained.</summary>
    public IAsyncEnumerable<DocumentChange> WatchAsync(ChangeCursor after, CancellationToken cancellation = default) =>
        Handle.Channel.WatchAsync(Name, after, cancellation)
            .Select(change => new DocumentChange(change.Cursor, change.Kind, Handle.Form.LoadId(change.Id)));

    private Task<BsonDocument> RunAsync(CollectionWrite write, CancellationToken cancellation) =>
        write.RunAsync(Handle.Channel, cancellation);

    private async Task<T?> LoadAsync(Task<byte[]?> reading) => await reading.ConfigureAwait(false) is { } bson ? Load(bson) : null;

    private TypedIndex IndexOf(LambdaExpression members, LambdaExpression? where)
    {
        ArgumentNullException.ThrowIfNull(members);
        return ObjectForm.Checked(() => "a value of the index cannot be stored", () => TypedIndex.Of(Handle.Form.Root, members, where));
    }

    private Task<bool> DropAsync(TypedIndex index, CancellationToken cancellation) =>
        DropAsync("drop-index", new("fields", index.Name), cancellation);

    private async Task<bool> DropAsync(string command, BsonDocument arguments, CancellationToken cancellation)
    {
        var reply = await RunAsync(Handle.Write(command, arguments), cancellation).ConfigureAwait(false);
        Handle.Strays?.ForgetIndexes();
        return reply["existed"].AsBoolean;
    }
}
