using System.Runtime.CompilerServices;
using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Makes the requests of one collection. Each names that collection.</summary>
internal sealed record CollectionHandle(IBucketChannel Channel, string Name, ObjectForm Form)
{
    private static readonly StepFailure TakenInOlderForm = new(BucketError.DuplicateKey, "a document has that id in an older form");

    /// <summary>Null for requests that mean the stored values as they are.</summary>
    public StrayKeys? Strays { get; init; }

    /// <summary>The arguments of a command on the documents with exactly these ids.</summary>
    public static BsonDocument WithIds(IEnumerable<BsonValue> ids) =>
        new("filter", new BsonDocument(RawBson.IdName, new BsonDocument("$in", new BsonArray(ids))));

    /// <summary>Reads a result of a find with versions.</summary>
    public static Versioned<BsonDocument> WithVersion(byte[] result)
    {
        var reply = RawBson.Decode(result);
        return new(reply["document"].AsBsonDocument, reply["version"].AsString);
    }

    public async IAsyncEnumerable<byte[]> ReadAsync(
        string command, BsonDocument arguments, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await CheckFilterAsync(arguments, cancellation).ConfigureAwait(false);
        await foreach (byte[] result in Channel.ReadAsync(command, Named(arguments), cancellation).ConfigureAwait(false))
            yield return result;
    }

    public Task<List<byte[]>> FindAllAsync(BsonDocument arguments, CancellationToken cancellation) =>
        ReadAllAsync("find", arguments, cancellation);

    /// <summary>Null if there is no result, or the cluster has no such store yet.</summary>
    public async Task<byte[]?> ReadOneAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
        (await ReadAllAsync(command, arguments, cancellation).ConfigureAwait(false)).SingleOrDefault();

    public async Task<List<byte[]>> ReadAllAsync(string command, BsonDocument arguments, CancellationToken cancellation)
    {
        await CheckFilterAsync(arguments, cancellation).ConfigureAwait(false);
        return await Channel.ReadAllAsync(command, Named(arguments), cancellation).ConfigureAwait(false);
    }

    /// <summary>Null if the cluster has no such store yet.</summary>
    public async Task<BucketStatus?> ReadStatusAsync(CancellationToken cancellation) =>
        await ReadOneAsync("status", [], cancellation).ConfigureAwait(false) is { } status ? Replies.Decode<BucketStatus>(status) : null;

    public CollectionWrite Write(string command, BsonDocument arguments, Action<BsonDocument>? complete = null) =>
        new(command, Named(arguments), complete) { Form = Form, Strays = Strays };

    /// <summary>The document with that id, or else with an older form of it. Null if there is none.</summary>
    /// <param name="arguments">Those of the command find, but the filter.</param>
    public Task<byte[]?> GetAsync(object id, BsonDocument arguments, CancellationToken cancellation)
    {
        var stored = Form.StoreId(id);
        return OrOlderAsync(FindAsync(AnyOf([stored])));

        async Task<byte[]?> OrOlderAsync(Task<byte[]?> exact)
        {
            if (await exact.ConfigureAwait(false) is { } found) return found;
            var older = Form.OlderFormsOf(id);
            if (id is not BsonValue && Strays?.Ids is { } strays)
                older.AddRange(await strays.FindAsync([stored], cancellation).ConfigureAwait(false));
            return older is [] ? null : await FindAsync(AnyOf(older).Add("limit", 1)).ConfigureAwait(false);
        }

        async Task<byte[]?> FindAsync(BsonDocument query) =>
            (await Channel.ReadAllAsync("find", Named(query.AddRange(arguments)), cancellation).ConfigureAwait(false)).SingleOrDefault();
    }

    /// <summary>A step that changes nothing, and fails if a document has one of these older forms of an id.</summary>
    public CollectionWrite RefusingOlderIds(IEnumerable<BsonValue> older, bool isInsert) => isInsert
        ? Expecting(WithIds(older), 0) with { Failure = TakenInOlderForm }
        : Refusing(AnyOf([.. older]), "the document has its id in an older form, which cannot change; delete it, and insert the object");

    /// <summary>A step that changes nothing, and fails if the query has a match.</summary>
    public CollectionWrite Refusing(BsonDocument query, string reason)
    {
        var value = new BsonDocument(Computation.Operator, TypedComputation.Refusal(reason));
        return Write("update", query.Add("update", new BsonDocument("any", value)));
    }

    /// <summary>A step that changes nothing, and fails unless the query has so many matches.</summary>
    /// <param name="each">A filter that each match must meet too.</param>
    public CollectionWrite Expecting(BsonDocument query, long count, BsonDocument? each = null)
    {
        // A default is computed for each document that lacks its field, and null sets nothing.
        var defaults = new BsonDocument();
        if (each is not null)
        {
            BsonArray matches = ["matches", each];
            defaults["(no field)"] = new BsonArray { "if", matches, TypedComputation.Null, TypedComputation.Refusal("another match") };
        }

        return Write("update", query.Add("update", new BsonDocument(DocumentUpdate.Defaults, defaults)).Add("expect", count));
    }

    /// <summary>A step that fails unless the document has that version. With its limit of 0, it deletes nothing.</summary>
    public CollectionWrite Unchanged(BsonValue id, string version) =>
        Write("delete", AnyOf([id]).Add("limit", 0).Add(DocumentVersion.Argument, version));

    /// <param name="ifVersion">Null for an upsert.</param>
    public CollectionWrite ReplaceWhole(BsonDocument document, string? ifVersion)
    {
        var arguments = new BsonDocument { ["id"] = document[RawBson.IdName], ["document"] = document };
        return Write("replace", ifVersion is null ? arguments.Add("upsert", true) : arguments.Add(DocumentVersion.Argument, ifVersion));
    }

    public CollectionWrite Insert(IEnumerable<object> values)
    {
        var documents = new BsonArray();
        var numbered = new List<(object Value, int Position)>();
        var givenIds = new List<BsonValue>();
        var olderIds = new List<BsonValue>();
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        foreach (object value in values)
        {
            ArgumentNullException.ThrowIfNull(value, "document");
            if (Form.Key is not null && !seen.Add(value))
                throw BucketException.Invalid($"one {Form.Root.Type.Name} is among the objects twice, but it can have only one id");
            bool isNewId = Form.Key?.IsUnset(value) == true;
            bool needsNumber = isNewId && !TryGiveId(value);
            var document = Form.AsNew(Form.Write(value));
            if (!isNewId && Form.Key?.Get(value) is { } id)
            {
                givenIds.Add(document[RawBson.IdName]);
                olderIds.AddRange(Form.OlderFormsOf(id));
            }

            if (needsNumber)
            {
                document.Remove(RawBson.IdName);
                numbered.Add((value, documents.Count));
            }

            documents.Add(document);
        }

        var arguments = new BsonDocument("documents", documents);
        if (numbered.Count > 0) arguments["idMax"] = Form.Key!.NumberMax;
        var write = Write("insert", arguments, reply =>
        {
            foreach (var (value, position) in numbered) GiveNumber(value, reply["ids"][position]);
        });
        return write with { GivenIds = givenIds, Guard = olderIds is [] ? null : RefusingOlderIds(olderIds, isInsert: true) };
    }

    public CollectionWrite Replace(object value, string? ifVersion) => Save(value, ifVersion ?? DocumentVersion.Any);

    public CollectionWrite Upsert(object value)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        return Form.RequiredKey.IsUnset(value) ? Insert([value]) : Save(value, ifVersion: null);
    }

    public CollectionWrite Delete(object id, string? ifVersion)
    {
        var stored = Form.StoreId(id);
        var arguments = AnyOf([stored, .. Form.OlderFormsOf(id)]).Add(DocumentVersion.Argument, ifVersion, ifVersion is not null);
        return Write("delete", arguments) with { GivenIds = id is BsonValue ? [] : [stored] };
    }

    private static BsonDocument AnyOf(BsonArray ids) => new("filter", ids is [var id]
        ? BucketQuery.ById(id).Filter
        : new BsonDocument("$or", new BsonArray(ids.Select(own => BucketQuery.ById(own).Filter))));

    private BsonDocument Named(BsonDocument arguments) => arguments.Add(CollectionCommands.Argument, Name);

    private Task CheckFilterAsync(BsonDocument arguments, CancellationToken cancellation) =>
        Strays?.Ids?.CheckFilterAsync(arguments, cancellation) ?? Task.CompletedTask;

    private CollectionWrite Save(object value, string? ifVersion)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        object id = Form.RequiredKey.Get(value) ?? throw BucketException.Invalid($"the {Form.Root.Type.Name} has no id yet; insert it");
        var replacement = new Replacement(this, Form.Write(value), ifVersion);
        var guard = Form.OlderFormsOf(id) is [_, ..] older ? RefusingOlderIds(older, isInsert: false) : null;
        return Write("replace", []) with { Decided = replacement, GivenIds = [replacement.Id], Guard = guard };
    }

    /// <summary>False if the collection must generate the id.</summary>
    private bool TryGiveId(object value)
    {
        var key = Form.Key!;
        object? id = key.Generate();
        if (key.Setter is null || key.Property.CustomConverter is not null || (id is null && key.NumberMax is null))
        {
            string advice = key.Type.IsValueType ? ", or declare the id as nullable to use its default value" : "";
            throw BucketException.Invalid($"the id of a {Form.Root.Type.Name} cannot be generated; give the object one{advice}");
        }

        if (id is not null) key.Setter(value, id);
        return id is not null;
    }

    private void GiveNumber(object value, BsonValue number) =>
        Form.Key!.Setter!(value, Form.Key.Type == typeof(int) ? number.ToInt32() : (object)number.ToInt64());
}
