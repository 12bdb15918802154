using Cluster.Buckets.Writes;

namespace Cluster.Buckets.Documents;

/// <summary>Checks all pages, all documents, and that each index has exactly the keys of the documents.</summary>
internal static class BucketVerifier
{
    public static void Verify(PageSnapshot pages, CancellationToken cancellation)
    {
        if (pages.PageCount == 0) return;
        try
        {
            var own = Catalog.Read(pages);
            var trees = new TreeVerifier(pages, cancellation);
            if (own.Collections.Root != 0) trees.CheckTree(own.Collections.Root);
            List<Catalog> catalogs = [own, .. own.Collections.All(pages)];
            var entries = catalogs.ConvertAll(catalog => CheckTrees(pages, trees, catalog));
            trees.CheckRemainingPages();
            foreach (var ((_, counters, indexes), count) in catalogs.Zip(entries))
                Require(CheckDocuments(pages, counters, indexes, cancellation) == count, "an index has entries without a document");
            foreach (var catalog in catalogs) CheckForms(pages, catalog, cancellation);
        }
        catch (Exception e) when (e is ArgumentOutOfRangeException or BucketException { Error: BucketError.InvalidInput })
        {
            throw new BucketException(BucketError.Corrupt, $"a page has a valid checksum but malformed content: {e.Message}", e);
        }
    }

    /// <summary>Returns the number of entries in the indexes.</summary>
    private static long CheckTrees(PageSnapshot pages, TreeVerifier trees, Catalog catalog)
    {
        var (_, counters, indexes) = catalog;
        Require(trees.CheckTree(counters.DocumentRoot) == counters.Documents, "the number of documents is wrong");
        long changes = trees.CheckTree(counters.ChangeRoot) - Receipts.CountEntries(pages, counters.ChangeRoot);
        Require(changes == counters.LastChange - counters.TrimmedChange, "the number of changes is wrong");
        return indexes.Sum(index => trees.CheckTree(index.Root));
    }

    /// <summary>Returns the number of index entries that the documents account for.</summary>
    private static long CheckDocuments(PageSnapshot pages, CatalogCounters counters, StoredIndex[] indexes, CancellationToken cancellation)
    {
        long entries = 0;
        var keys = new List<byte[]>();
        using var documents = new TreeCursor(pages, counters.DocumentRoot);
        for (bool more = documents.Seek([]); more; more = documents.Move(1))
        {
            cancellation.ThrowIfCancellationRequested();
            long record = NumberKey.Read(documents.Key);
            var document = documents.Value;
            RawBson.Validate(document);
            Require(record <= counters.LastRecord, "a record number is above the counter");
            foreach (var index in indexes)
            {
                Require(index.Traits.HasFlag(index.GetKeys(document, record, keys)), "an index has wrong flags");
                using var cursor = new TreeCursor(pages, index.Root);
                if (!keys.TrueForAll(key => cursor.Find(key) && index.RecordAt(cursor) == record))
                    throw BucketException.Corrupt($"the index {index.Name} lacks record {record}");
                entries += keys.Count;
            }
        }

        return entries;
    }

    private static void CheckForms(PageSnapshot pages, Catalog catalog, CancellationToken cancellation)
    {
        foreach (var index in catalog.Indexes.Where(index => index.Forms is not null))
        {
            var counted = FormCounts.Of(index, pages, catalog, cancellation);
            Require(counted.Bytes.SequenceEqual(index.Forms!.Bytes), $"the index {index.Name} has wrong counts of forms");
        }
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition) throw BucketException.Corrupt(problem);
    }
}
