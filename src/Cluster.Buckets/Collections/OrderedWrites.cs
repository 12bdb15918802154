using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// The writes of one transaction, of which each sees those before it. A write that the client must work out gets its documents from a
/// <see cref="CollectionDraft"/>. If another writer changes those, the transaction fails, and its caller begins again.
/// </summary>
internal sealed class OrderedWrites(CancellationToken cancellation)
{
    private readonly Dictionary<string, CollectionDraft> _drafts = [];
    private readonly List<CollectionWrite> _steps = [];

    /// <summary>The writes that are no steps yet. They wait, so that one request reads the documents of many.</summary>
    private readonly List<Waiting> _waiting = [];

    /// <summary>Reads may overlap for their caller, and take turns here.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    public HashSet<string> WrittenCollections { get; } = [];

    /// <param name="write">An insert or an upsert, or an update or a delete by a filter.</param>
    public void Add(CollectionHandle collection, CollectionWrite write) => Add(new(collection, write, DeletedIds: null));

    public void Delete(CollectionHandle collection, object id) =>
        Add(new(collection, collection.Delete(id, ifVersion: null), FormsOf(collection, id)));

    /// <summary>The document after the writes so far. Null if none has that id.</summary>
    public async Task<byte[]?> GetAsync(CollectionHandle collection, object id)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await DecideAsync().ConfigureAwait(false);
            var (draft, forms) = (DraftOf(collection), FormsOf(collection, id));
            await draft.ReadAsync(collection, forms, cancellation).ConfigureAwait(false);
            return forms.Select(draft.Get).FirstOrDefault(static found => found is not null);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>The checks come first, where only another writer can fail them.</summary>
    public async Task<List<CollectionWrite>> ToStepsAsync()
    {
        await DecideAsync().ConfigureAwait(false);
        return [.. _drafts.Values.SelectMany(static draft => draft.Checks), .. _steps];
    }

    private static BsonValue[] FormsOf(CollectionHandle collection, object id) =>
        [collection.Form.StoreId(id), .. collection.Form.OlderFormsOf(id)];

    private void Add(Waiting write)
    {
        if (!_turn.Wait(0, CancellationToken.None))
            throw new InvalidOperationException("A handler must await its calls of GetAsync before it writes a document.");
        _waiting.Add(write);
        WrittenCollections.Add(write.Collection.Name);
        _turn.Release();
    }

    private CollectionDraft DraftOf(CollectionHandle collection) =>
        _drafts.GetValueOrDefault(collection.Name) ?? (_drafts[collection.Name] = new());

    private async Task DecideAsync()
    {
        foreach (var upserts in _waiting.Where(static one => one.Write.Decided is Replacement).GroupBy(static one => one.Collection.Name))
        {
            var collection = upserts.First().Collection;
            var ids = upserts.Select(static one => ((Replacement)one.Write.Decided!).Id);
            await DraftOf(collection).ReadAsync(collection, ids, cancellation).ConfigureAwait(false);
        }

        // A write that fails stays, so a caller that catches the failure commits nothing.
        for (; _waiting is [var (collection, write, deletedIds), ..]; _waiting.RemoveAt(0))
        {
            if (write.Decided is SelectedWrite selected) await AddSelectedAsync(collection, selected).ConfigureAwait(false);
            else if (write.Decided is Replacement upsert) AddUpsert(DraftOf(collection), upsert, write.Guard);
            else AddAsItIs(DraftOf(collection), write, deletedIds);
        }
    }

    private void AddUpsert(CollectionDraft draft, Replacement upsert, CollectionWrite? guard)
    {
        var step = upsert.StepOver(draft.Get(upsert.Id) is { } bson ? RawBson.Decode(bson) : null);
        draft.Set(upsert.Id, step.Arguments["document"].AsBsonDocument);
        _steps.Add(step with { Guard = guard });
    }

    private void AddAsItIs(CollectionDraft draft, CollectionWrite write, BsonValue[]? deletedIds)
    {
        if (deletedIds is not null)
        {
            foreach (var id in deletedIds) draft.Set(id, document: null);
        }
        else if (write.Command == "insert")
        {
            foreach (var document in write.Arguments["documents"].AsBsonArray.Cast<BsonDocument>())
                if (document.TryGetValue(RawBson.IdName, out var id)) draft.Set(id, document);
        }
        else
        {
            draft.AddQuery(write.Arguments["filter"].AsBsonDocument, write.Arguments.GetValue("update", null)?.AsBsonDocument);
        }

        _steps.Add(write);
    }

    /// <summary>It becomes a write of each match by its id. A count in its place shows that the store has no other candidate.</summary>
    private async Task AddSelectedAsync(CollectionHandle collection, SelectedWrite write)
    {
        var (draft, selection) = (DraftOf(collection), write.Selection);
        var query = CommandArguments.Query(selection.Candidates);
        var candidates = await draft.FindAsync(collection, query["filter"].AsBsonDocument, cancellation).ConfigureAwait(false);
        var matches = candidates.Where(bson => selection.Test?.Invoke(selection.LoadExamined(collection.Form, bson)) != false)
            .Select(static bson => RawBson.Decode(bson));
        var results = matches.Select((match, index) => (match[RawBson.IdName], write.Update?.Apply(match, isFirst: index == 0))).ToList();
        _steps.Add(collection.Expecting(query, candidates.Count) with { Failure = StepFailure.ChangedInBatch });
        foreach (var (id, result) in results)
        {
            draft.Set(id, result);
            _steps.Add(result is null
                ? collection.Write("delete", CollectionHandle.WithIds([id]))
                : collection.ReplaceWhole(result, ifVersion: null));
        }
    }

    /// <param name="DeletedIds">Null unless it is a delete by an id.</param>
    private sealed record Waiting(CollectionHandle Collection, CollectionWrite Write, BsonValue[]? DeletedIds);
}
