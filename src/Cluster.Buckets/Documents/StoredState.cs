using Cluster.Buckets.Writes;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

internal sealed record StoredDocument(long Record, byte[] Bson)
{
    public BsonValue Id => RawBson.Decode(RawBson.IdOf(Bson));
}

/// <summary>One committed state as it is stored, with its expired documents and the counters of its dropped collections.</summary>
internal sealed class StoredState(IPageReader pages) : IDisposable
{
    public Catalog Own { get; } = Catalog.Read(pages);

    /// <summary>Whether it has documents or indexes outside collections.</summary>
    public bool HasOwn => Own.Counters.Documents > 0 || Own.Indexes.Length > 1;

    /// <summary>Also the dropped ones.</summary>
    public List<Catalog> Collections => Own.Collections.AllEver(pages).FindAll(collection => !CollectionList.IsStaged(collection.Name!));

    /// <summary>The bucket's own, and then those of its present collections.</summary>
    public List<Catalog> AllCatalogs => [Own, .. Own.Collections.All(pages)];

    /// <summary>The state after one more of the <see cref="GroupSteps"/>. It can be read until the committed one is disposed.</summary>
    public StoredState After(byte[] step) => new(new StepPages(pages, step));

    /// <param name="collection">Null for the bucket's own documents.</param>
    public Catalog CatalogOf(string? collection) => collection is not null ? Own.Collections.Find(pages, collection)
        : Own.Collections.IsPublished ? Catalog.Empty
        : Own;

    public IEnumerable<StoredDocument> InOrderOfRecords(Catalog catalog) => Run(catalog, new());

    public IEnumerable<StoredDocument> InOrderOfIds(Catalog catalog) => Run(catalog, new() { Sort = RawBson.IdName });

    public StoredDocument? Find(Catalog catalog, BsonValue id) => Run(catalog, BucketQuery.ById(id).Filter).FirstOrDefault();

    public StoredDocument Load(Catalog catalog, long record)
    {
        using var documents = new TreeCursor(pages, catalog.DocumentRoot);
        NumberKey.GoTo(documents, record);
        return new(record, documents.Value.ToArray());
    }

    /// <summary>They must still be retained.</summary>
    public IEnumerable<BucketChange> ChangesAfter(Catalog catalog, long sequence)
    {
        for (; ChangeLog.Read(pages, catalog, sequence, limit: 1000) is [.., var last] changes; sequence = last.Sequence)
            foreach (var change in changes) yield return change;
    }

    /// <inheritdoc cref="RewriteMarks.Of"/>
    public List<(long First, long Last)> Rewritten(string? collection) => new RewriteMarks(new MetaPage(pages.Read(0))).Of(collection);

    public void Dispose() => (pages as PageSnapshot)?.Dispose();

    private IEnumerable<StoredDocument> Run(Catalog catalog, BucketQuery query)
    {
        if (catalog.DocumentRoot == 0) yield break;
        using var cursor = new QueryCursor(pages, catalog, new CompiledQuery(query), expired: null);
        while (cursor.MoveNext()) yield return new(cursor.Record, cursor.CopyDocument());
    }
}
