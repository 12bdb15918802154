using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// An update or a delete for which the client must load the objects. It becomes a write of each match by its id, which commits only if
/// no candidate has changed, gone or appeared.
/// </summary>
/// <param name="update">Null for a delete.</param>
internal sealed class SelectedWrite(CollectionHandle collection, Selection selection, ObjectUpdate? update, long? expect) : IDecidedWrite
{
    /// <summary>One request holds this much as JSON too. The limit is the same for a file, so that a test shows it.</summary>
    private const int RequestBytesMax = RawBson.SizeMax;

    /// <summary>What a step takes beside its id and its document.</summary>
    private const int StepBytes = 160;

    public Selection Selection => selection;

    /// <summary>Null for a delete.</summary>
    public ObjectUpdate? Update => update;

    public Task<Decision> DecideAsync(ReplacedDocuments replaced, CancellationToken cancellation) =>
        Selection.WholeAsync(() => ReadAndDecideAsync(cancellation));

    private static long Charge(long bytes, BsonValue part)
    {
        bytes += StepBytes + RawBson.Encode(new("v", part)).Length;
        return bytes <= RequestBytesMax ? bytes : throw BucketException.Invalid(
            $"the client must load the objects of this write, and they need more than one request of {RequestBytesMax >> 20} MiB; "
            + "narrow it by plain members, such as a range of ids");
    }

    private async ValueTask<Decision> ReadAndDecideAsync(CancellationToken cancellation)
    {
        var read = new List<(BsonValue Id, string Version)>();
        var ids = new List<BsonValue>();
        var results = new List<BsonDocument>();
        long bytes = 0;
        var candidates = collection.ReadAsync("find", CommandArguments.Query(selection.Candidates).Add("versions", true), cancellation);
        await foreach (var match in selection.Pick(candidates.Select(Note), own => own.Loaded.Value, cancellation).ConfigureAwait(false))
        {
            ids.Add(match.Stored[RawBson.IdName]);
            if (update is null) continue;
            results.Add(update.Apply(match.Stored, isFirst: results.Count == 0));
            bytes = Charge(bytes, results[^1]);
        }

        // An early end of the read leaves the later candidates open, because no change of them could alter the result.
        bool hasEndedEarly = selection.Order is [] && ids.Count == selection.Limit;
        var examined = hasEndedEarly ? selection.Candidates with { Limit = read.Count } : selection.Candidates;
        List<CollectionWrite> checks =
        [
            .. read.Select(own => collection.Unchanged(own.Id, own.Version)), Exactly(examined, read.ConvertAll(own => own.Id)),
        ];
        if (update is null) return new(checks, [collection.Write("delete", CollectionHandle.WithIds(ids).Add("expect", expect))]);
        var steps = results.ConvertAll(result => collection.ReplaceWhole(result, DocumentVersion.Any));
        if (expect is { } count) steps.Insert(0, collection.Expecting(CollectionHandle.WithIds(ids), count));
        return new(checks, steps)
        {
            Reply = new() { ["matched"] = ids.Count, ["document"] = (BsonValue?)results.FirstOrDefault() ?? BsonNull.Value },
        };

        (BsonDocument Stored, Lazy<object> Loaded) Note(byte[] bson)
        {
            var (stored, version) = CollectionHandle.WithVersion(bson);
            read.Add((stored[RawBson.IdName], version));
            bytes = Charge(bytes, read[^1].Id);
            return (stored, new(() => selection.LoadExamined(collection.Form, RawBson.Encode(stored))));
        }
    }

    /// <summary>
    /// A check that the query has no other matches. Unchanged documents still meet its filter, so their number is enough. Only with an
    /// offset or a limit can another document take the place of one.
    /// </summary>
    private CollectionWrite Exactly(BucketQuery query, List<BsonValue> ids) => query is { Offset: 0, Limit: null }
        ? collection.Expecting(CommandArguments.Query(query with { Sort = null }), ids.Count)
        : collection.Expecting(CommandArguments.Query(query), ids.Count, CollectionHandle.WithIds(ids)["filter"].AsBsonDocument);
}
