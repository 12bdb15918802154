using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>The stored documents that the writes of a batch replace, read with one request for each collection.</summary>
internal sealed class ReplacedDocuments(IReadOnlyList<CollectionWrite> writes)
{
    private readonly Dictionary<string, Dictionary<string, Versioned<BsonDocument>>> _byCollection = [];

    /// <summary>Null if no document has that id.</summary>
    public async Task<Versioned<BsonDocument>?> GetAsync(CollectionHandle collection, BsonValue id, CancellationToken cancellation)
    {
        if (!_byCollection.TryGetValue(collection.Name, out var documents))
        {
            var ids = writes.Where(write => write.Collection == collection.Name)
                .Select(write => (write.Decided as Replacement)?.Id).OfType<BsonValue>();
            var asStored = collection with { Strays = null }; // The guards of the writes look for older forms.
            var found = await asStored.FindAllAsync(CollectionHandle.WithIds(ids).Add("versions", true), cancellation)
                .ConfigureAwait(false);
            documents = found.Select(CollectionHandle.WithVersion).ToDictionary(own => KeyOf(own.Document[RawBson.IdName]));
            _byCollection[collection.Name] = documents;
        }

        return documents.GetValueOrDefault(KeyOf(id));
    }

    /// <summary>The same for ids that the store takes for equal, such as an int and a long.</summary>
    public static string KeyOf(BsonValue id) => Convert.ToBase64String(KeyBuffer.Encode(id));
}
