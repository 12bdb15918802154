using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Makes the requests of one collection. Each names that collection.</summary>
internal sealed record CollectionHandle(IBucketChannel Channel, string Name, ObjectForm Form)
{
    public IAsyncEnumerable<byte[]> ReadAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
        Channel.ReadAsync(command, arguments.Add(CollectionCommands.Argument, Name), cancellation);

    public Task<List<byte[]>> FindAllAsync(BsonDocument arguments, CancellationToken cancellation) =>
        Channel.ReadAllAsync("find", arguments.Add(CollectionCommands.Argument, Name), cancellation);

    /// <summary>Null if there is no result, or the cluster has no such store yet.</summary>
    public async Task<byte[]?> ReadOneAsync(string command, BsonDocument arguments, CancellationToken cancellation) =>
        (await Channel.ReadAllAsync(command, arguments.Add(CollectionCommands.Argument, Name), cancellation).ConfigureAwait(false))
            .SingleOrDefault();

    public CollectionWrite Write(string command, BsonDocument arguments, Action<BsonDocument>? complete = null) =>
        new(command, arguments.Add(CollectionCommands.Argument, Name), complete) { TextRules = Form.TextRules };

    /// <summary>The document with that id, or else with an older form of it. Null if there is none.</summary>
    /// <param name="arguments">Those of the command find, but the filter.</param>
    public Task<byte[]?> GetAsync(object id, BsonDocument arguments, CancellationToken cancellation)
    {
        return OrOlderAsync(FindAsync(AnyOf([Form.StoreId(id)])));

        async Task<byte[]?> OrOlderAsync(Task<byte[]?> exact) => await exact.ConfigureAwait(false)
            ?? (Form.OlderFormsOf(id) is [_, ..] older ? await FindAsync(AnyOf(older).Add("limit", 1)).ConfigureAwait(false) : null);

        Task<byte[]?> FindAsync(BsonDocument query) => ReadOneAsync("find", query.AddRange(arguments), cancellation);
    }

    /// <summary>A step that changes nothing, and fails if the query has a match.</summary>
    public CollectionWrite Refusing(BsonDocument query, string reason)
    {
        var value = new BsonDocument(Computation.Operator, TypedComputation.Refusal(reason));
        return Write("update", query.Add("update", new BsonDocument("any", value)));
    }

    public CollectionWrite Insert(IEnumerable<object> values)
    {
        var documents = new BsonArray();
        var numbered = new List<(object Value, int Position)>();
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        foreach (object value in values)
        {
            ArgumentNullException.ThrowIfNull(value, "document");
            if (Form.Key is not null && !seen.Add(value))
                throw BucketException.Invalid($"one {Form.Root.Type.Name} is among the objects twice, but it can have only one id");
            bool needsNumber = Form.Key?.IsUnset(value) == true && !TryGiveId(value);
            var document = Form.Write(value);
            if (needsNumber)
            {
                document.Remove(RawBson.IdName);
                numbered.Add((value, documents.Count));
            }

            documents.Add(document);
        }

        var arguments = new BsonDocument("documents", documents);
        if (numbered.Count > 0) arguments["idMax"] = Form.Key!.NumberMax;
        return Write("insert", arguments, reply =>
        {
            foreach (var (value, position) in numbered) GiveNumber(value, reply["ids"][position]);
        });
    }

    public CollectionWrite Replace(object value, string? ifVersion) =>
        Replace(value, new BsonElement(DocumentVersion.Argument, ifVersion ?? DocumentVersion.Any));

    public CollectionWrite Upsert(object value)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        return Form.RequiredKey.IsUnset(value) ? Insert([value]) : Replace(value, new BsonElement("upsert", true));
    }

    public CollectionWrite Delete(object id, string? ifVersion) =>
        Write("delete", AnyOf([Form.StoreId(id), .. Form.OlderFormsOf(id)])
            .Add(DocumentVersion.Argument, ifVersion, ifVersion is not null));

    private static BsonDocument AnyOf(BsonArray ids) => new("filter", ids is [var id]
        ? BucketQuery.ById(id).Filter
        : new BsonDocument("$or", new BsonArray(ids.Select(own => BucketQuery.ById(own).Filter))));

    private CollectionWrite Replace(object value, BsonElement condition)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        object id = Form.RequiredKey.Get(value) ?? throw BucketException.Invalid($"the {Form.Root.Type.Name} has no id yet; insert it");
        var document = Form.Write(value);
        var write = Write("replace", new BsonDocument { ["id"] = document[RawBson.IdName], ["document"] = document }.Add(condition));
        if (Form.OlderFormsOf(id) is not [_, ..] older) return write;
        const string Reason = "the document has its id in an older form, which cannot change; delete it, and insert the object";
        return write with { Guard = Refusing(AnyOf(older), Reason) };
    }

    /// <summary>False if the collection must generate the id.</summary>
    private bool TryGiveId(object value)
    {
        var key = Form.Key!;
        object? id = key.Generate();
        if (key.Setter is null || key.Property.CustomConverter is not null || (id is null && key.NumberMax is null))
            throw BucketException.Invalid($"the id of a {Form.Root.Type.Name} cannot be generated; give the object one");
        if (id is not null) key.Setter(value, id);
        return id is not null;
    }

    private void GiveNumber(object value, BsonValue number) =>
        Form.Key!.Setter!(value, Form.Key.Type == typeof(int) ? number.ToInt32() : (object)number.ToInt64());
}
