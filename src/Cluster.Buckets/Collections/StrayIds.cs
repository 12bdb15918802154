using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Leads calls by id to the documents whose id has a text that its converter reads, but no longer writes. Thread-safe.</summary>
internal sealed class StrayIds(CollectionHandle collection, StrayDocuments strays)
{
    /// <summary>The stored ids of the strays that load as one of these.</summary>
    public async Task<List<BsonValue>> FindAsync(IReadOnlyList<BsonValue> ids, CancellationToken cancellation)
    {
        if (ids is []) return [];
        await strays.CatchUpAsync(cancellation).ConfigureAwait(false);
        return strays.IdsWith(ids.Select(StrayDocuments.KeyOf));
    }

    /// <summary>The steps of a write. A delete by id takes the strays too, and any other write by id fails while they exist.</summary>
    public async Task<IReadOnlyList<CollectionWrite>> GuardAsync(
        CollectionWrite write, IReadOnlyList<CollectionWrite> steps, CancellationToken cancellation)
    {
        if (write.GivenIds is null)
        {
            await CheckFilterAsync(write.Arguments, cancellation).ConfigureAwait(false);
            return steps;
        }

        if (await FindAsync(write.GivenIds, cancellation).ConfigureAwait(false) is not [_, ..] found) return steps;
        if (write.Command != "delete") return [collection.RefusingOlderIds(found, isInsert: write.Command == "insert"), .. steps];
        var filter = new BsonDocument("$or", new BsonArray { write.Arguments["filter"], CollectionHandle.WithIds(found)["filter"] });
        return [write with { Arguments = new BsonDocument(write.Arguments.Elements).Set("filter", filter) }];
    }

    /// <summary>The store would compare a stray with the present text of its id, so a filter that has that text is refused.</summary>
    public async Task CheckFilterAsync(BsonDocument arguments, CancellationToken cancellation)
    {
        List<BsonValue> ids = [.. IdsIn(arguments.GetValue("filter", BsonNull.Value), isBelowId: false)];
        if (await FindAsync(ids, cancellation).ConfigureAwait(false) is not [var id, ..]) return;
        if (await collection.ReadOneAsync("find", CollectionHandle.WithIds([id]), cancellation).ConfigureAwait(false) is null) return;
        string message = $"the document {JsonText.OfValue(id, JsonForm.Relaxed)} has its id in an older form, which only GetAsync and "
            + "DeleteAsync find; delete it, and insert the object";
        throw new BucketException(BucketError.InvalidInput, message) { DocumentId = id };
    }

    private static IEnumerable<BsonValue> IdsIn(BsonValue filter, bool isBelowId) => filter switch
    {
        BsonArray parts => parts.SelectMany(part => IdsIn(part, isBelowId)),
        BsonDocument parts when !isBelowId || parts.Names.All(name => name.StartsWith('$')) =>
            parts.SelectMany(part => IdsIn(part.Value, isBelowId || part.Name == RawBson.IdName)),
        _ => isBelowId ? [filter] : [],
    };
}
