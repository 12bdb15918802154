using System.Collections;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using Cluster.Node.Verbs.Recovery;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>
/// Compares a past collection, or a bucket without collections, with a running cluster, and then writes its indexes and documents.
/// Invariant: each document is either as the application left it, or as it was at that moment. So a run can be repeated after a crash.
/// </summary>
internal sealed class DocumentRestore(StoredState past, TargetCollection target, RestoreReview review)
{
    private const string WouldExpire = "the bucket's present expiry would delete it at once";

    private readonly Catalog _catalog = past.CatalogOf(target.Name);
    private readonly List<(BucketIndex? Found, BucketIndex Wanted)> _dueIndexes = [];

    /// <summary>A bit for each past document, in the order of records: whether it is to be written.</summary>
    private BitArray _isDue = new(0);

    public long Written { get; private set; }

    /// <summary>Only reads.</summary>
    public async Task CompareAsync()
    {
        var expiredInTarget = ExpiredBy(await CompareIndexesAsync());
        var expired = ExpiredDocuments.Of(_catalog, TimeProvider.System.GetUtcNow);
        _isDue = new(checked((int)_catalog.Counters.Documents));
        int position = 0;
        foreach (var some in InRequests(past.InOrderOfRecords(_catalog)))
        {
            var versions = await target.VersionsAsync(some.Select(document => document.Id));
            foreach (var document in some)
            {
                var presence = expired?.Contains(document.Bson) == true ? Presence.Expired
                    : !versions.TryGetValue(TargetCollection.KeyOf(document.Id), out string? version) ? Presence.Missing
                    : version == DocumentVersion.Of(document.Bson) ? Presence.Equal
                    : Presence.Different;
                bool isDue = presence == Presence.Missing || (presence == Presence.Different && review.Replaces);
                bool wouldExpire = isDue && expiredInTarget?.Contains(document.Bson) == true;
                if (!wouldExpire) review.Note(presence, target.Describe(document.Id));
                else if (review.Replaces) review.NoteFailure(target.Describe(document.Id), WouldExpire);
                else review.Note(Presence.Different, target.Describe(document.Id), WouldExpire);
                _isDue[position++] = isDue && !wouldExpire;
            }
        }
    }

    public async Task WriteAsync()
    {
        await target.RetireIdsAsync(_catalog.LastId);
        foreach (var (found, index) in _dueIndexes)
        {
            if (await target.TryCommitAsync(target.StepsBetween(found, index)) is { } refusal)
                review.NoteFailure(target.Describe($"index {index.Fields}"), refusal.Cause);
        }

        await target.AllowOlderKeysAsync();
        var refused = await WriteAsync(past.InOrderOfRecords(_catalog).Where((_, position) => _isDue[position]));

        // A later document may have given up the key of an earlier one.
        for (int before = int.MaxValue; review.Replaces && refused.Count > 0 && refused.Count < before;)
        {
            before = refused.Count;
            refused = await WriteAsync(refused.Select(one => past.Load(_catalog, one.Record)));
        }

        await ReportAsync(refused);
        await target.AddLoadRulesAsync(_catalog.Indexes);
    }

    private static IEnumerable<List<StoredDocument>> InRequests(IEnumerable<StoredDocument> documents) =>
        TargetCollection.InRequests(documents, document => document.Bson.Length);

    private static ExpiredDocuments? ExpiredBy(IEnumerable<BucketIndex> indexes)
    {
        var stored = indexes.Select(index =>
            new StoredIndex(OrderedField.ReadList(index.Fields), IndexTraits.None, Root: 0, KeyVersion.Second)
            {
                ExpirySeconds = index.ExpireAfterSeconds,
            });
        return ExpiredDocuments.Of(Catalog.Empty with { Indexes = [.. stored] }, TimeProvider.System.GetUtcNow);
    }

    /// <summary>
    /// An index with other options is a difference, and so is a missing expiry that would end documents of the cluster.
    /// Returns the indexes of the cluster that stay as they are.
    /// </summary>
    private async Task<IEnumerable<BucketIndex>> CompareIndexesAsync()
    {
        var staying = ((await target.StatusAsync())?.Indexes ?? []).ToDictionary(index => index.Fields);
        foreach (var index in _catalog.Indexes.Skip(1).Select(index => index.Describe()))
        {
            if (!staying.TryGetValue(index.Fields, out var found)) await NoteMissingAsync(index);
            else if (found != index)
            {
                string reason = $"it is {OptionsOf(found)}, and was {OptionsOf(index)}";
                review.Note(Presence.Different, target.Describe($"index {index.Fields}"), reason);
                if (!review.Replaces) continue;
                _dueIndexes.Add((found, index));
                staying.Remove(index.Fields);
            }
        }

        return staying.Values;

        static string OptionsOf(BucketIndex index) => (index.Unique ? "unique" : "not unique") + (index.Sparse ? " and sparse" : "")
            + (index.ExpireAfterSeconds is { } seconds ? $" with an expiry of {seconds} s" : "");
    }

    private async Task NoteMissingAsync(BucketIndex index)
    {
        var hasDate = new BsonDocument(index.Fields.TrimStart('-'), new BsonDocument("$lte", new BsonDateTime(long.MaxValue)));
        bool endsOthers = index.ExpireAfterSeconds is not null && await target.HasAnyAsync(hasDate);
        if (endsOthers) review.Note(Presence.Different, $"expiry of {index.Fields}", "the bucket has documents that it would delete");
        _dueIndexes.Add((null, endsOthers && !review.Replaces ? index with { ExpireAfterSeconds = null } : index));
    }

    private BsonDocument StepOf(StoredDocument document) =>
        review.Replaces ? target.Replace(document, version: null) : target.Insert(document);

    private async Task<List<(long Record, string Reason)>> WriteAsync(IEnumerable<StoredDocument> documents)
    {
        List<(long, string)> refused = [];
        foreach (var some in InRequests(documents))
        {
            await target.WriteAsync(some, StepOf, (one, refusal) =>
            {
                if (refusal is null) Written++;
                else refused.Add((one.Record, refusal.Cause));
            });
        }

        return refused;
    }

    /// <summary>An insert fails in the same way for a taken id and for another unique key. Only the bucket tells them apart.</summary>
    private async Task ReportAsync(List<(long Record, string Reason)> refused)
    {
        var named = refused.Select(one => (past.Load(_catalog, one.Record).Id, one.Reason));
        foreach (var some in TargetCollection.InRequests(named, one => TargetCollection.KeyOf(one.Id).Length))
        {
            var taken = review.Replaces ? [] : await target.VersionsAsync(some.Select(one => one.Id));
            foreach (var (id, reason) in some)
            {
                if (taken.ContainsKey(TargetCollection.KeyOf(id))) review.NoteOvertaken(target.Describe(id));
                else review.NoteFailure(target.Describe(id), reason);
            }
        }
    }
}
