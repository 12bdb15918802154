using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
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
        new(command, arguments.Add(CollectionCommands.Argument, Name), complete);

    public BsonDocument ById(object id) => new("filter", BucketQuery.ById(Form.StoreId(id)).Filter);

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
        Write("replace", Replacement(value).Add(DocumentVersion.Argument, ifVersion ?? DocumentVersion.Any));

    public CollectionWrite Upsert(object value)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        return Form.RequiredKey.IsUnset(value) ? Insert([value]) : Write("replace", Replacement(value).Add("upsert", true));
    }

    public CollectionWrite Delete(object id, string? ifVersion) =>
        Write("delete", ById(id).Add(DocumentVersion.Argument, ifVersion, ifVersion is not null));

    private BsonDocument Replacement(object value)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        if (Form.RequiredKey.Get(value) is null) throw BucketException.Invalid($"the {Form.Root.Type.Name} has no id yet; insert it");
        var document = Form.Write(value);
        return new() { ["id"] = document[RawBson.IdName], ["document"] = document };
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
