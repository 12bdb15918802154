using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>
/// The new objects of a write, in a file or a cluster. Adding one gives its document at once. <see cref="PrepareAsync"/> fills in what
/// depends on the bucket, and may be repeated. <see cref="Complete"/> gives the objects their ids after the write.
/// </summary>
/// <param name="isInTransaction">Nothing changes between the reads and the write.</param>
internal sealed class ObjectWrite(TypedDocuments types, FindFirst find, bool isInTransaction)
{
    private readonly List<Func<Task>> _steps = [];
    private readonly List<NewObject> _objects = [];

    public bool NeedsNumbers => _objects.Exists(added => added.NeedsNumber);

    public List<object?> Upserted => field ??= [];

    private ObjectIds Ids => types.Ids;

    /// <summary>The numbers that the application has chosen.</summary>
    private List<long> Chosen => field ??= [];

    public BsonDocument Insert<T>(T value)
    {
        var document = types.ToDocument(value);
        Avoid(document.GetValue(RawBson.IdName, null));
        if (!TypedDocuments.IsMapped(value)) return document;
        TypedDocuments.RestoreTypes(value, document);
        if (types.IdOf(value, document) is not { } member) return document;
        types.CheckIdsAreFree(types.Contracts.MapOf(value.GetType()));
        var added = new NewObject(value, member, document);
        _objects.Add(added);
        if (IdMember.IsUnset(added.Own) && !document.Contains(RawBson.IdName))
        {
            Generate(added);
            return document;
        }

        added.SetKey(added.Own);
        Avoid(added.Own);
        if (types.Mapping.IsStrict || !isInTransaction) return document;
        bool isReused = Ids.Origins.TryGetValue(value, out var origin) && origin.IsGiven && origin.Own == added.Own;
        if (!isReused && member.IsUnique) return document;
        _steps.Add(async () =>
        {
            if (await find(BucketQuery.ById(added.Own)).ConfigureAwait(false) is null) return;
            if (isReused) Generate(added);
            else added.SetKey(ObjectId.GenerateNewId());
        });
        return document;
    }

    /// <summary>Keeps the generated numbers clear of a key that the same write uses.</summary>
    public void Avoid(BsonValue? key)
    {
        if (key is BsonInt32 or BsonInt64) Chosen.Add(key.ToInt64());
    }

    public async Task PrepareAsync()
    {
        foreach (var step in _steps) await step().ConfigureAwait(false);
        if (!NeedsNumbers) return;
        foreach (var group in _objects.Where(added => added.NeedsNumber).GroupBy(added => added.Member.NumberMax))
        {
            long highest = await ObjectIds.HighestAsync(group.Key, find).ConfigureAwait(false);
            highest = Chosen.Where(number => number <= group.Key).Append(highest).Max();
            foreach (var added in group) added.Give(Ids.Next(group.Key, highest));
            Avoid(group.Last().Given);
        }
    }

    /// <summary>After a duplicate key: whether another writer has taken one of the generated numbers.</summary>
    public async Task<bool> HasLostNumberAsync()
    {
        BsonArray numbers = [.. _objects.Where(added => added.NeedsNumber).Select(added => added.Given).OfType<BsonValue>()];
        return await find(new BsonDocument(RawBson.IdName, new BsonDocument("$in", numbers))).ConfigureAwait(false) is not null;
    }

    public void Complete()
    {
        Upserted.ForEach(types.Saved);
        foreach (var added in _objects)
        {
            var (value, id) = (added.Value, added.Document[RawBson.IdName]);
            if (added.Given is { } given) added.Member.Assign(value, given);
            if (id == added.Own) continue;
            // An immutable object is still saved under the id that it has.
            var own = added.Member.IsMutable || id.IsObjectId ? added.Given ?? added.Own : added.Own;
            Ids.Origins.AddOrUpdate(value, new Origin(own, id, IsGiven: added.Given is not null));
        }
    }

    private void Generate(NewObject added)
    {
        if (added.NeedsNumber = added.Member.NumberMax > 0) return;
        added.Give(added.Member.Generate());
        // The next object of a batch may refer to it.
        if (!isInTransaction && added is { Value: { } value, Given: { } given }) added.Member.Assign(value, given);
    }

    private sealed class NewObject(object value, IdMember member, BsonDocument document)
    {
        public object Value => value;

        public IdMember Member { get; } = member;

        public BsonDocument Document { get; } = document;

        public BsonValue Own { get; } = document.GetValue(member.Name, BsonNull.Value);

        public BsonValue? Given { get; private set; }

        public bool NeedsNumber { get; set; }

        public void Give(BsonValue id)
        {
            SetKey(id);
            if ((Given = Member.FormOf(id)) is not null && Member.Name != RawBson.IdName) Document[Member.Name] = Given;
        }

        public void SetKey(BsonValue id)
        {
            if (Document.Contains(RawBson.IdName)) Document[RawBson.IdName] = id;
            else Document.InsertAt(0, new BsonElement(RawBson.IdName, id));
        }
    }
}
