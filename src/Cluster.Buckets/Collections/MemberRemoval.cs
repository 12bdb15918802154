using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Removes a stored field from some documents. A collection takes many such writes, and a repeat finds what is left.</summary>
internal sealed class MemberRemoval(CollectionHandle collection, string[] path, List<BsonValue> ids) : IDecidedWrite
{
    private const int BytesPerWrite = 1 << 20;

    /// <summary>Returns the number of changed documents.</summary>
    public static async Task<long> RunAsync(CollectionHandle collection, string[] path, CancellationToken cancellation)
    {
        if (path is [RawBson.IdName, ..] || path[^1] is ['$', ..])
            throw BucketException.Invalid("the id and the name of a subclass cannot be removed");

        // The read ends before the first write, so that its snapshot keeps no old pages.
        List<List<BsonValue>> portions = [];
        int bytes = BytesPerWrite;
        await foreach (byte[] bson in collection.ReadAsync("find", [], cancellation).ConfigureAwait(false))
        {
            var document = RawBson.Decode(bson);
            if (!UnknownMembers.Remove(collection.Form.Root, document, path)) continue;
            if (bytes + bson.Length > BytesPerWrite)
            {
                portions.Add([]);
                bytes = 0;
            }

            portions[^1].Add(document[RawBson.IdName]);
            bytes += bson.Length;
        }

        long changed = 0;
        foreach (var portion in portions)
        {
            var write = collection.Write("update", []) with { Decided = new MemberRemoval(collection, path, portion) };
            changed += (await write.RunAsync(collection.Channel, cancellation).ConfigureAwait(false))["matched"].ToInt64();
        }

        return changed;
    }

    public async Task<Decision> DecideAsync(ReplacedDocuments replaced, CancellationToken cancellation)
    {
        var found = await collection.FindAllAsync(CollectionHandle.WithIds(ids).Add("versions", true), cancellation).ConfigureAwait(false);
        var changed = found.Select(CollectionHandle.WithVersion)
            .Where(own => UnknownMembers.Remove(collection.Form.Root, own.Document, path)).ToList();
        return new(
            changed.ConvertAll(own => collection.Unchanged(own.Document[RawBson.IdName], own.Version)),
            changed.ConvertAll(own => collection.ReplaceWhole(own.Document, DocumentVersion.Any)))
        {
            Reply = new("matched", changed.Count),
        };
    }
}
