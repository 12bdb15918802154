using Cluster.Buckets.Writes;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>
/// Writes that commit together. It is the bucket's only writer until it ends, and serves one thread at a time.
/// A write that throws rolls the whole transaction back. So does disposal without a commit.
/// </summary>
public sealed class BucketTransaction : IDisposable
{
    private readonly Bucket _bucket;
    private readonly PageTransaction _pages;
    private DocumentWriter? _writer;
    private bool _isWriting;

    internal BucketTransaction(Bucket bucket, PageTransaction pages, DocumentWriter writer) =>
        (_bucket, _pages, _writer) = (bucket, pages, writer);

    internal PageTransaction Pages => _pages;

    /// <summary>A <see cref="WriteGroup"/> commits it or rolls it back.</summary>
    internal bool IsPart { get; init; }

    /// <summary>Set in a rehearsal, which never commits: the size of the documents that it returns.</summary>
    internal long? RehearsedBytes { get; set; }

    internal DocumentWriter Writer =>
        _writer ?? throw new InvalidOperationException("The transaction has ended: it was committed or rolled back, or a write failed.");

    /// <summary>Returns the document's _id. One without gets an ObjectId.</summary>
    /// <typeparam name="T">BsonDocument, string (JSON) or byte[] (BSON).</typeparam>
    public BsonValue Insert<T>(T document) => Write(writer => writer.Insert(DocumentForms.Encode(document)));

    /// <summary>Replaces the document with that _id. Returns whether it existed.</summary>
    /// <param name="upsert">Insert the document if it does not exist.</param>
    public bool Replace<T>(BsonValue id, T document, bool upsert = false) =>
        Write(writer => Replace(writer, id, DocumentForms.ToDocument(document), upsert));

    /// <summary>Applies the update to every match. Returns the number of matches.</summary>
    public long Update<T>(BucketQuery query, T update) => Write(writer =>
    {
        var change = Compile(query, update);
        return Transform(writer, query, change.Apply);
    });

    /// <summary>Updates every match. Without one, it inserts the fields that the filter fixes to a value, and updates those.</summary>
    public UpsertResult Upsert<T>(BucketQuery query, T update) => Write(writer =>
    {
        var change = Compile(query, update);
        long matched = Transform(writer, ForUpsert(query), change.Apply);
        return new UpsertResult(matched, matched > 0 ? null : writer.Insert(Upserted(query, change)));
    });

    /// <summary>Updates the first match in the query's order. Returns it as it was, or the default if there was none.</summary>
    /// <param name="returnNew">Return the document as it is after the update.</param>
    /// <param name="upsert">Without a match, insert a document as <see cref="Upsert"/> does.</param>
    public T? FindAndUpdate<T>(BucketQuery query, object update, bool returnNew = false, bool upsert = false) => Write(writer =>
    {
        var decode = DocumentForms.DecoderOf<T>();
        var change = Compile(query, update);
        var first = First(upsert ? ForUpsert(query) : query);
        byte[]? before = null, after = null;
        writer.Rewrite(first, bson => after = DocumentWriter.KeepId(before = bson, RawBson.Encode(change.Apply(RawBson.Decode(bson)))));
        if (before is null && upsert) writer.Insert(after = Upserted(query, change));
        return Decode(decode, first, returnNew ? after : before);
    });

    /// <summary>Deletes the first match in the query's order. Returns it, or the default if there was none.</summary>
    public T? FindAndDelete<T>(BucketQuery query) => Write(writer =>
    {
        var decode = DocumentForms.DecoderOf<T>();
        var (first, found) = (First(query), default(T));
        writer.Rewrite(first, bson =>
        {
            found = Decode(decode, first, bson);
            return null;
        });
        return found;
    });

    /// <summary>Replaces every match by the function's result, or deletes it if that is null. Returns the number of matches.</summary>
    public long Transform(BucketQuery query, Func<BsonDocument, BsonDocument?> transform) =>
        Write(writer => Transform(writer, query, transform));

    /// <summary>Returns the number of deleted documents.</summary>
    public long Delete(BucketQuery query) => Write(writer => writer.Rewrite(Required(query), _ => null, inAnyOrder: true));

    /// <summary>Builds an index unless it exists. Returns whether it was built.</summary>
    /// <param name="fields">Such as "email" or "city,-age".</param>
    /// <param name="sparse">Leave out documents that have none of the fields.</param>
    public bool EnsureIndex(string fields, bool unique = false, bool sparse = false) =>
        EnsureIndex(fields, unique, sparse, loadRules: null, definition: null);

    internal bool EnsureIndex(string fields, bool unique, bool sparse, BsonDocument? loadRules, IndexDefinition? definition) =>
        Write(writer => writer.EnsureIndex(fields, unique, sparse, loadRules, definition));

    /// <summary>
    /// Lets documents expire after the date in a field, which it indexes if needed. No call sees an expired document. Returns whether that
    /// is a change.
    /// </summary>
    /// <param name="after">Whole seconds, from zero. Null ends the expiry and keeps the index.</param>
    public bool SetExpiry(string field, TimeSpan? after) => Write(writer =>
        after < TimeSpan.Zero || after?.Ticks % TimeSpan.TicksPerSecond > 0
            ? throw BucketException.Invalid($"expiry needs whole seconds, at least 0, not {after}")
            : writer.SetExpiry(field, after?.Ticks / TimeSpan.TicksPerSecond));

    /// <summary>Deletes expired documents now, without waiting for the timer. Returns their number.</summary>
    public long DeleteExpired(long limit = long.MaxValue) => Write(writer => writer.DeleteExpired(limit));

    /// <summary>Returns whether the index existed.</summary>
    public bool DropIndex(string fields) => Write(writer => writer.DropIndex(fields));

    /// <summary>Sees the transaction's own writes.</summary>
    public IReadOnlyList<T> Find<T>(BucketQuery? query = null)
    {
        var decode = DocumentForms.DecoderOf<T>();
        var found = new List<T>();
        using var cursor = Writer.Query(new CompiledQuery(query));
        while (cursor.MoveNext()) found.Add(decode(cursor.CopyDocument()));
        return found;
    }

    public IReadOnlyList<BsonDocument> Find(BucketQuery? query = null) => Find<BsonDocument>(query);

    public BsonDocument? Get(BsonValue id) => Find(BucketQuery.ById(id)).SingleOrDefault();

    public void Commit() => Commit(evenIfEmpty: false);

    public void Rollback() => Dispose();

    public void Dispose()
    {
        CheckNotWriting();
        if (_writer is null) return;
        _writer = null;
        if (IsPart) return;
        _pages.Dispose();
        _bucket.ReleaseWriter();
    }

    internal List<BsonValue> InsertMany<T>(IEnumerable<T> documents)
    {
        var ids = new List<BsonValue>();
        try
        {
            foreach (var document in documents) ids.Add(Insert(document));
            return ids;
        }
        catch (BucketException e) when (e.Error is BucketError.InvalidInput or BucketError.DuplicateKey)
        {
            throw new BucketException(e.Error, e.Message, e) { DocumentIndex = ids.Count };
        }
    }

    /// <summary>Runs a write with a transaction that sees only one collection.</summary>
    internal T In<T>(string collection, Func<BucketTransaction, T> write) => Write(own =>
        new CollectionWriter(_pages, own).Write(collection, writer => write(new(_bucket, _pages, writer) { IsPart = true })));

    internal void Commit(bool evenIfEmpty)
    {
        CheckNotWriting();
        var catalog = Writer.Catalog;
        using (this)
            if (RehearsedBytes is null && (evenIfEmpty || _pages.HasChanges)) _bucket.Commit(_pages, catalog);
    }

    private static CompiledQuery Required(BucketQuery query) => new(query ?? throw new ArgumentNullException(nameof(query)));

    private static CompiledQuery First(BucketQuery query) =>
        Required(query is { Limit: null or > 1 } ? query with { Limit = 1 } : query);

    private static BucketQuery ForUpsert(BucketQuery query) => query is { Offset: > 0 } or { Limit: 0 }
        ? throw BucketException.Invalid("an upsert with an offset or a limit of 0 would insert a document that exists")
        : query;

    private static long Transform(DocumentWriter writer, BucketQuery query, Func<BsonDocument, BsonDocument?> transform) =>
        writer.Rewrite(Required(query), bson => transform(RawBson.Decode(bson)) is { } result ? RawBson.Encode(result) : null);

    private DocumentUpdate Compile(BucketQuery query, object? update)
    {
        ArgumentNullException.ThrowIfNull(query);
        return new DocumentUpdate(DocumentForms.ToDocument(update), Writer.Now) { Takeovers = new(query.Filter) };
    }

    private bool Replace(DocumentWriter writer, BsonValue id, BsonDocument document, bool upsert)
    {
        ArgumentNullException.ThrowIfNull(id);
        var replacement = new BsonDocument(document.Elements);
        if (replacement.Names.All(name => name.StartsWith('$')) && replacement.Names.Any(name => UpdateOperator.Names.Contains(name)))
            throw BucketException.Invalid("a replacement is a whole document; for operators such as $set, use an update");
        if (!replacement.TryGetValue(RawBson.IdName, out var own)) replacement.InsertAt(0, new BsonElement(RawBson.IdName, id));
        else if (id.IsBsonDocument && id.Equals(JsonInput.WrappedForm(own))) replacement[RawBson.IdName] = id;
        else if (KeyOrder.Compare(KeyBuffer.Encode(own), KeyBuffer.Encode(id)) != 0)
            throw BucketException.Invalid($"the document has the _id {own.ToJson()}, not {id.ToJson()}");
        byte[] bson = RawBson.Encode(replacement);
        if (JsonInput.WrappedForm(id) is { } wrapped && Get(wrapped) is not null && Get(id)?[RawBson.IdName] != id)
            bson = RawBson.Encode(replacement.Set(RawBson.IdName, wrapped));
        bool existed = writer.Rewrite(new CompiledQuery(BucketQuery.ById(id).Filter), _ => bson) > 0;
        if (!existed && upsert) writer.Insert(bson);
        return existed;
    }

    private static byte[] Upserted(BucketQuery query, DocumentUpdate change) => RawBson.Encode(UpsertDocument.Of(query.Filter, change));

    private static T? Decode<T>(Func<byte[], T> decode, CompiledQuery query, byte[]? bson) =>
        bson is null ? default : decode(query.Projection?.Apply(bson) ?? bson);

    private T Write<T>(Func<DocumentWriter, T> write)
    {
        CheckNotWriting();
        _isWriting = true;
        try
        {
            var result = write(Writer);
            _isWriting = false;
            return result;
        }
        catch
        {
            _isWriting = false;
            Dispose();
            throw;
        }
    }

    private void CheckNotWriting()
    {
        if (_isWriting) throw new InvalidOperationException("Another write of this transaction is still running.");
    }
}
