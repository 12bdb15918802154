using System.Collections.Concurrent;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// Keeps the writes of one class from repeating a key that a document only loads with (docs/design/buckets.md#stray-keys).
/// A store has one for each collection and class. Thread-safe.
/// </summary>
/// <param name="collection">It has no <see cref="CollectionHandle.Strays"/> itself.</param>
internal sealed class StrayKeys(CollectionHandle collection)
{
    private readonly Lazy<StrayIds?> _ids = new(
        () => collection.Form.IdWithOwnTexts is { } id ? new(collection, new(collection, id)) : null, LazyThreadSafetyMode.PublicationOnly);

    private readonly ConcurrentDictionary<string, StrayDocuments> _byPath = [];
    private readonly Lock _gate = new();

    /// <summary>The read that the first write has started. Null before it, and after a change of the indexes.</summary>
    private volatile Task<List<UniqueMember>>? _unique;

    /// <summary>Null if every id has one of the forms that <see cref="ObjectForm.OlderFormsOf"/> lists.</summary>
    public StrayIds? Ids => _ids.Value;

    private bool MayHaveUniqueMembers => _unique is { IsCompletedSuccessfully: true } known
        ? known.Result.Count > 0
        : collection.Form.ChangingMembers.Count > 0 || !_byPath.IsEmpty;

    /// <summary>Whether <see cref="GuardAsync"/> may have anything to do.</summary>
    public bool Concerns(CollectionWrite write) =>
        write.Command is "insert" or "replace" or "update" or "find-and-modify" or "delete"
        && (Ids is not null || (write.Command != "delete" && MayHaveUniqueMembers));

    /// <summary>The collection had no stray in that member at that position.</summary>
    public void NoteChecked(StoredMember member, ChangeCursor position) => _byPath[member.FullPath] = new(collection, member, position);

    public void ForgetIndexes()
    {
        lock (_gate) _unique = null;
    }

    /// <summary>The steps of a write, with those that fail it while a stray has one of its keys.</summary>
    public async Task<IReadOnlyList<CollectionWrite>> GuardAsync(
        CollectionWrite write, IReadOnlyList<CollectionWrite> steps, CancellationToken cancellation)
    {
        if (Ids is { } ids) steps = await ids.GuardAsync(write, steps, cancellation).ConfigureAwait(false);
        if (write.Command == "delete" || !MayHaveUniqueMembers) return steps;
        var members = await UniqueMembersAsync().WaitAsync(cancellation).ConfigureAwait(false);
        await Task.WhenAll(members.Select(member => member.Strays.CatchUpAsync(cancellation))).ConfigureAwait(false);
        members = members.FindAll(member => member.Strays.AnyId is not null);
        return [.. steps.SelectMany(step => members.SelectMany(member => GuardsOf(step, member)).Append(step))];
    }

    private static IEnumerable<BsonValue> StraysMetBy(CollectionWrite step, UniqueMember member) => step.Command switch
    {
        "insert" => step.Arguments["documents"].AsBsonArray.SelectMany(document => StraysMetBy(document.AsBsonDocument, member.Strays)),
        "replace" => StraysMetBy(step.Arguments["document"].AsBsonDocument, member.Strays),

        // Only the store knows the keys that it computes.
        _ when step.Arguments.GetValue("update", null) is BsonDocument update && MayChange(update, member.Index) =>
            member.Strays.AnyId is { } id ? [id] : [],
        _ => [],
    };

    private static IEnumerable<BsonValue> StraysMetBy(BsonDocument written, StrayDocuments strays) =>
        strays.IdsWith(strays.StoredKeysOf(RawBson.Encode(written)))
            .Where(id => id.CompareTo(written.GetValue(RawBson.IdName, BsonNull.Value)) != 0);

    private static bool MayChange(BsonDocument update, BucketIndex index) => update.Any(part => part.Name.StartsWith('$')
        ? part.Value is BsonDocument fields && MayChange(fields, index)
        : (index.Definition ?? index.Fields).Contains(part.Name.Split('.')[0], StringComparison.Ordinal));

    private IEnumerable<CollectionWrite> GuardsOf(CollectionWrite step, UniqueMember member)
    {
        bool isSure = member.Index.Fields == member.Strays.Path && step.Command is "insert" or "replace";
        foreach (var id in StraysMetBy(step, member).Distinct())
        {
            string stray = $"the document {JsonText.OfValue(id, JsonForm.Relaxed)}";
            StepFailure failure = isSure
                ? new(BucketError.DuplicateKey, $"{stray} already loads with that key of the unique index {member.Index.Fields}")
                : new(BucketError.InvalidInput, $"{stray} loads with another {member.Strays.Path} than it stores, so the unique index "
                    + $"{member.Index.Fields} could accept its duplicate; load and save it first");
            yield return collection.Expecting(CollectionHandle.WithIds([id]), 0) with { Failure = failure };
        }
    }

    /// <summary>All writes share one read, so none of them may cancel it. After a failure, the next write starts another.</summary>
    private Task<List<UniqueMember>> UniqueMembersAsync()
    {
        lock (_gate) return _unique is { IsFaulted: false, IsCanceled: false } shared ? shared : _unique = ReadUniqueMembersAsync();
    }

    private async Task<List<UniqueMember>> ReadUniqueMembersAsync()
    {
        var status = await collection.ReadStatusAsync(CancellationToken.None).ConfigureAwait(false);
        var members = new List<UniqueMember>();
        foreach (var index in (status?.Indexes ?? []).Where(index => index.Unique))
        {
            string fields = index.Definition is { } text ? JsonInput.ParseDocument(text)[IndexDefinition.Fields].AsString : index.Fields;
            foreach (string path in OrderedField.ReadList(fields).Select(field => field.Path.Text))
            {
                if (collection.Form.ChangingMembers.TryGetValue(path, out var member)) _byPath.TryAdd(path, new(collection, member));
                if (_byPath.TryGetValue(path, out var strays)) members.Add(new(index, strays));
            }
        }

        return members;
    }

    private sealed record UniqueMember(BucketIndex Index, StrayDocuments Strays);
}
