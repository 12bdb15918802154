using Cluster.Buckets;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using Cluster.Node.Verbs.Recovery;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>
/// Takes back a mistake in one collection, or in a bucket's own documents. Each document and each index changes in one transaction, on
/// the condition that it is as the mistake left it. So a crash leaves each either as it was, or as before the mistake.
/// </summary>
internal sealed class CollectionUndo(UndoJob job, CollectionMistake mistake, StoredState before, TargetCollection target)
{
    private const string WrittenLater = "it was written after the mistake";
    private const string DroppedLater = "its collection or bucket was deleted after the mistake";

    public async Task RunAsync()
    {
        if (!mistake.IsDroppedLater) await target.RetireIdsAsync(mistake.Before.LastId);

        // Indexes come first, so that they hold for the documents. One that the present documents do not fit has a second chance.
        List<string> violated = [];
        foreach (string index in mistake.Indexes)
            if (!await TryUndoIndexAsync(index, isLastChance: false)) violated.Add(index);
        await target.AllowOlderKeysAsync();
        await UndoDocumentsAsync();
        foreach (string index in violated) await TryUndoIndexAsync(index, isLastChance: true);

        if (!mistake.IsDroppedLater) await target.AddLoadRulesAsync(mistake.Before.Indexes.Where(HasLostRules));
        if (mistake.HasCreatedIt || mistake.HasDroppedIt) await UndoCollectionAsync();
    }

    private static UndoEffect EffectOf(bool existed, bool exists) =>
        !existed ? UndoEffect.Removed : exists ? UndoEffect.Reverted : UndoEffect.Restored;

    private static int BytesOf(TouchedDocument document) => document.Wanted?.Bytes ?? TargetCollection.KeyOf(document.Id).Length;

    private bool HasLostRules(StoredIndex index) => StoredIndex.Find(mistake.After.Indexes, index.Name)?.LoadRules is null;

    /// <summary>False if documents violate it or would expire by it, and it is not yet noted.</summary>
    private async Task<bool> TryUndoIndexAsync(string name, bool isLastChance)
    {
        BucketIndex? wanted = CollectionMistake.IndexOf(mistake.Before, name), left = CollectionMistake.IndexOf(mistake.After, name);
        var found = (await target.StatusAsync())?.Indexes.FirstOrDefault(index => index.Fields == name);
        string item = target.Describe($"index {name}");
        if (found == wanted)
        {
            job.Note(UndoEffect.Unchanged, item);
            return true;
        }

        string? conflict = mistake.IsDroppedLater ? DroppedLater
            : found != left || mistake.IsIndexChangedLater(name) ? WrittenLater
            : mistake is { HasCreatedIt: true, HasLaterInserts: true } ? "its collection has later documents"
            : job.WhyKeep(item);
        if (conflict is null && CollectionMistake.ExpiresSooner(wanted, left) && await WouldEndDocumentsAsync(name))
        {
            if (!isLastChance) return false;
            conflict = "its expiry would delete documents that were written after the mistake";
        }

        if (conflict is null && await target.TryCommitAsync(target.StepsBetween(left, wanted)) is { } refusal)
        {
            if (refusal.Error == BucketError.DuplicateKey && !isLastChance) return false;
            conflict = refusal.Cause;
        }

        job.Note(conflict is null ? EffectOf(wanted is not null, left is not null) : UndoEffect.Conflict, item, conflict);
        if (conflict is null && CollectionMistake.ExpiresSooner(left, wanted)) await NoteUnseenExpiryAsync(name);
        return true;
    }

    private Task<bool> WouldEndDocumentsAsync(string index) =>
        target.HasAnyAsync(StoredIndex.Find(mistake.Before.Indexes, index)!.ExpiredAt(TimeProvider.System.GetUtcNow()).Filter);

    /// <summary>The wrong expiry has gone on since the archive was read. It has ended now, so the next run sees all its work.</summary>
    private async Task NoteUnseenExpiryAsync(string index)
    {
        if ((await target.StatusAsync())?.LastChange == mistake.Present.Counters.LastChange) return;
        job.Note(UndoEffect.Conflict, $"expiry of {index}", "it may have deleted more documents during this run; run the undo again");
    }

    /// <summary>A collection that has documents or indexes needs no step of its own.</summary>
    private async Task UndoCollectionAsync()
    {
        var status = await target.StatusAsync();
        bool exists = status?.Collections?.Contains(target.Name) == true;
        string item = $"collection {target.Name}";
        if (mistake.HasDroppedIt && !exists && !mistake.IsDroppedLater)
        {
            await target.CommitAsync([target.Step(CollectionCommands.NextId, [])]);
            job.Note(UndoEffect.Restored, item);
        }
        else if (mistake is { HasCreatedIt: true, HasLaterInserts: false, IsDroppedLater: false } && exists && status!.Indexes is [_])
        {
            if (job.WhyKeep(item) is { } kept)
            {
                job.Note(UndoEffect.Conflict, item, kept);
                return;
            }

            var isEmpty = target.Step("delete", new() { ["filter"] = new BsonDocument(), ["expect"] = 0 });
            var refusal = await target.TryCommitAsync([isEmpty, target.Step(CollectionCommands.Drop, [])]);
            job.Note(refusal is null ? UndoEffect.Removed : UndoEffect.Conflict, item, refusal is null ? null : "it still has documents");
        }
    }

    private async Task UndoDocumentsAsync()
    {
        // In the order of their records, so that those which return have their old order.
        List<TouchedDocument> due = [];
        var ordered = mistake.Documents.OrderBy(document => document.Wanted?.Record);
        foreach (var some in TargetCollection.InRequests(ordered, document => TargetCollection.KeyOf(document.Id).Length))
        {
            var versions = await target.VersionsAsync(some.Select(document => document.Id));
            foreach (var document in some) document.FoundVersion = versions.GetValueOrDefault(TargetCollection.KeyOf(document.Id));
            due.AddRange(some.Where(IsDue));
        }

        var handover = new KeyHandover(due);
        foreach (var some in TargetCollection.InRequests(handover.Singly, BytesOf)) await target.WriteAsync(some, StepOf, Note);
        foreach (var group in handover.Together) await WriteTogetherAsync(group);
    }

    /// <summary>Notes a document that needs no write, or may have none.</summary>
    private bool IsDue(TouchedDocument document)
    {
        string item = target.Describe(document.Id);
        bool isAsLeft = document.FoundVersion == document.After?.Version || document is { FoundVersion: null, After.HasExpired: true };
        if (document.FoundVersion == document.Wanted?.Version)
            job.Note(document.WouldHaveExpired ? UndoEffect.Expired : UndoEffect.Unchanged, item);
        else if (mistake.IsDroppedLater) job.Note(UndoEffect.Conflict, item, DroppedLater);
        else if (document.IsWrittenLater || !isAsLeft) job.Note(UndoEffect.Conflict, item, WrittenLater);
        else if (job.WhyKeep(item) is { } kept) job.Note(UndoEffect.Conflict, item, kept);
        else return true;
        return false;
    }

    private StoredDocument WantedOf(TouchedDocument document) => mistake.Load(document.Wanted!, before);

    private BsonDocument StepOf(TouchedDocument document) => document switch
    {
        { Wanted: null } => target.Delete(document.Id, document.FoundVersion!),
        { FoundVersion: null } => target.Insert(WantedOf(document)),
        _ => target.Replace(WantedOf(document), document.FoundVersion),
    };

    /// <summary>All give up their keys before any takes one. One that is refused stays, and the others try again without it.</summary>
    private async Task WriteTogetherAsync(List<TouchedDocument> group)
    {
        while (group.Count > 0)
        {
            var found = group.FindAll(document => document.FoundVersion is not null);
            var deletes = found.Select(document => target.Delete(document.Id, document.FoundVersion!));
            var refusal = await target.TryCommitAsync(deletes.Concat(group.Select(document => target.Insert(WantedOf(document)))));
            if (refusal?.CommandIndex is not { } step)
            {
                group.ForEach(document => Note(document, refusal));
                return;
            }

            var refused = found.Concat(group).ElementAt(step);
            Note(refused, refusal);
            group.Remove(refused);
        }
    }

    private void Note(TouchedDocument document, BucketException? refusal)
    {
        var effect = refusal is not null ? UndoEffect.Conflict
            : document.WouldHaveExpired ? UndoEffect.Expired
            : EffectOf(document.Wanted is not null, document.FoundVersion is not null);
        job.Note(effect, target.Describe(document.Id), refusal is null ? null : refusal.Cause);
    }
}
