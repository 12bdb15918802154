using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>
/// Changes the collections of a bucket within a transaction. After a failure the transaction must roll back.
/// Invariants:
///   I1 a write gets a writer for one collection, which knows no other's trees;
///   I2 a bucket whose collections are published has no documents of its own.
/// </summary>
/// <param name="bucket">The writer of the bucket's own catalog.</param>
internal sealed class CollectionWriter(PageTransaction pages, DocumentWriter bucket)
{
    private readonly TreeWriter _trees = new(pages);

    /// <summary>How many of its own documents a bucket without collections has deleted.</summary>
    private long Deleted => bucket.Catalog.Counters.LastRecord - bucket.Catalog.Counters.Documents;

    public T Write<T>(string name, Func<DocumentWriter, T> write)
    {
        var before = bucket.Catalog.Select(pages, name);
        if (before is { DocumentRoot: 0, LastId: 0 })
            before = before with { LastId = Math.Max(RetiredId(), bucket.InheritedLastId(name)) };
        var writer = bucket.For(bucket.WithForms(before)); // I1
        var result = write(writer);
        var after = writer.Catalog;
        if (CollectionList.Encode(before).AsSpan().SequenceEqual(CollectionList.Encode(after))) return result;
        if (!CollectionList.IsStaged(name)) Publish();
        Store(after);
        bucket.Collections = bucket.Collections with { Writes = bucket.Collections.Writes + after.Writes - before.Writes };
        return result;
    }

    /// <summary>Replaces the bucket's documents by the staged collections with that prefix.</summary>
    /// <param name="lastChange">The bucket's, when its documents were read.</param>
    /// <param name="counts">How many documents were staged for each name.</param>
    public void Adopt(string prefix, long lastChange, Dictionary<string, long> counts)
    {
        if (bucket.Collections.IsPublished || bucket.Catalog.Counters.LastChange != lastChange)
            throw new BucketException(BucketError.Conflict, "the bucket has changed; stop its writers and convert again");
        if (counts.Values.Sum() != bucket.Catalog.Counters.Documents)
            throw BucketException.Invalid("the collections do not have all documents of the bucket");
        foreach (var (name, count) in counts)
        {
            var staged = bucket.Collections.Find(pages, prefix + name);
            if (staged.DocumentRoot == 0 || staged.Counters.Documents != count)
                throw new BucketException(BucketError.Conflict, "another conversion has removed the staged documents; convert again");
            _trees.Remove(bucket.Collections.Root, CollectionList.KeyOf(staged.Name!));
            long lastId = Math.Min(staged.LastId, long.MaxValue - Deleted) + Deleted;
            Store(staged with { Name = name, LastId = Math.Max(lastId, bucket.InheritedLastId(name)) });
        }

        Publish();
    }

    /// <summary>Removes the staged collections with that prefix. A bucket that has no others is then as earlier releases read it.</summary>
    public void Discard(string prefix)
    {
        if (bucket.Collections.Root == 0) return;
        var all = bucket.Collections.All(pages);
        int removed = 0;
        foreach (var staged in all.Where(collection => collection.Name!.StartsWith(prefix, StringComparison.Ordinal)))
        {
            bucket.For(staged).Drop();
            _trees.Remove(bucket.Collections.Root, CollectionList.KeyOf(staged.Name!));
            removed++;
        }

        if (bucket.Collections.IsPublished || removed < all.Count) return;
        _trees.Drop(bucket.Collections.Root);
        bucket.Collections = default;
    }

    /// <summary>Copies every collection from the state before a vacuum.</summary>
    public void Rebuild(IPageReader source)
    {
        var old = bucket.Collections;
        if (old.Root == 0) return;
        bucket.Collections = old with { Root = _trees.Copy(source, old.Root) };
        foreach (var collection in old.All(source))
        {
            var writer = bucket.For(collection);
            writer.CopyTrees(source);
            Store(writer.Catalog);
        }
    }

    /// <summary>
    /// The number above which a new collection generates ids. A bucket does not record the ids that it has deleted. But it has generated
    /// each as one above the highest, so none lies further above the highest that is left than there were deletes.
    /// </summary>
    private long RetiredId()
    {
        if (bucket.Collections.IsPublished) return bucket.Catalog.Counters.LastRecord;
        if (Deleted == 0) return 0;
        // A larger id belongs to a class with ids of 64 bits. It would leave no id for one with 32.
        var numbers = new BsonDocument(RawBson.IdName, new BsonDocument { ["$gt"] = 0, ["$lt"] = int.MaxValue });
        using var highest = bucket.Query(new(new BucketQuery(numbers) { Sort = $"-{RawBson.IdName}", Limit = 1 }));
        return Deleted + (highest.MoveNext() ? ExactNumber.Floor(RawBson.Decode(RawBson.IdOf(highest.CopyDocument()))) : 0);
    }

    private void Publish()
    {
        if (bucket.Collections.IsPublished) return;
        CreateList();
        bucket.Clear(RetiredId()); // I2
        bucket.Collections = bucket.Collections with { IsPublished = true };
        Discard($"{CollectionList.StagedMark}");
    }

    private void Store(Catalog collection)
    {
        CreateList();
        _trees.Put(bucket.Collections.Root, CollectionList.KeyOf(collection.Name!), CollectionList.Encode(collection), replace: true);
    }

    private void CreateList()
    {
        if (bucket.Collections.Root != 0) return;
        bucket.Initialize();
        bucket.Collections = bucket.Collections with { Root = _trees.Create(PageType.Index) };
        bucket.CheckDefinitions();
    }
}
