using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using static Cluster.Buckets.Legacy.ExpressionValues;

namespace Cluster.Buckets.Legacy;

internal interface ITypedUpdate
{
    Type Model { get; }

    BsonDocument Translate(Contracts contracts);
}

/// <summary>Translates the steps of a <see cref="BucketUpdate{T}"/>.</summary>
internal sealed class TypedUpdate(StoredMember root)
{
    private readonly BsonDocument _update = [];
    private readonly List<StoredMember> _changed = [];

    /// <summary>Gives an untyped update the stored names of a type, and an anonymous object its stored values too.</summary>
    public static BsonDocument Adapt(BsonDocument update, object source, ClassMap map)
    {
        var given = ClassMap.IsAnonymous(source.GetType()) ? map.Contracts.MapOf(source.GetType()).Root.Members : [];
        if (map.Contracts.Mapping.IsStrict && !map.Type.IsInstanceOfType(source))
            CheckNothingIsStale([.. PathsOf(update).Select(path => Named(map.Root, path.Split('.')[0])).OfType<StoredMember>()]);
        string[] removed = [.. DocumentUpdate.NamesOf(update.GetValue("$unset", new BsonArray()))];
        return Renamed(update.Select(step =>
        {
            if (step is { Name: ['$', ..], Value: BsonDocument fields }) return new(step.Name, Renamed(fields));
            return Named(map.Root, step.Name) is { } member
                && given.FirstOrDefault(own => own.Name == step.Name)?.Property!.Get!(source) is { } value
                && member.Type.IsInstanceOfType(value) && member.Store([value])[0] is var stored && stored != step.Value
                    ? new(step.Name, new BsonDocument("$literal", stored))
                    : step;
        }), update);

        // An update that names both spellings, or removes one, means them as they are.
        BsonDocument Renamed(IEnumerable<BsonElement> fields, BsonDocument? all = null) => new(fields.Select(field =>
            StoredPath(map.Root, field.Name) is var path && !removed.Contains(path) && !removed.Contains(field.Name)
            && !(all ?? fields).Any(other => other.Name == path)
                ? new BsonElement(path, field.Value)
                : field));
    }

    /// <summary>For an update without a type: fails on a document to which it would add a member's field under another name.</summary>
    public static IEnumerable<BsonDocument> CheckNames(BsonDocument update, ClassMap map) =>
        from path in PathsOf(update)
        where !(map.KnownNames.TryGetValue(path, out string? known) && known == path)
        let stored = StoredPath(map.Root, path)
        where stored != path && !DocumentUpdate.NamesOf(update.GetValue("$unset", new BsonArray())).Contains(stored)
        select MemberConditions.Join("$or", MemberConditions.On(path, new("$exists", true)), MemberConditions.Absent(stored),
            TypeCheck.Refusal($"the update names {path}, but a {map.Type.Name} is stored with {stored}"));

    /// <summary>Sets the members of an object, as data. Only an upsert's new object takes its id.</summary>
    public static BsonDocument OfObject(BsonDocument document, ClassMap map)
    {
        var update = new BsonDocument();
        if (map.Marker is { } marker) document.Remove(marker.Name);
        if (map.Id is { } id && document.TryGetValue(id.Name, out var own))
        {
            document.Remove(id.Name);
            if (!IdMember.IsUnset(own)) update["$setOnInsert"] = new BsonDocument(id.Name, own);
        }

        return update.Add(
            "$set", new BsonDocument(document.Select(field => new BsonElement(field.Name, new BsonDocument("$literal", field.Value)))));
    }

    public void Set(LambdaExpression place, object? value, bool onInsert = false)
    {
        var member = Target(place, readsOld: false);
        if (!TryNarrow(ref value, member.ValueType) || (value is null && IsRequired(member)))
            throw Refuse(place.Body, $"{value ?? "null"} is not a {member.ValueType.Name}");
        var stored = member.Store([value], isWritten: true)[0];
        Put(onInsert ? "$setOnInsert" : "$set", member, onInsert ? stored : new BsonDocument("$literal", stored));
    }

    public void Increment(LambdaExpression place, object amount)
    {
        CheckComputable(new Places(place, root).Locate(place.Body), place);
        var type = amount.GetType();
        var old = Expression.Coalesce(
            Expression.Convert(place.Body, typeof(Nullable<>).MakeGenericType(type)), Expression.Constant(Activator.CreateInstance(type)));
        Compute(place, Expression.Lambda(Expression.AddChecked(old, Expression.Constant(amount)), place.Parameters));
    }

    public void Compute(LambdaExpression place, LambdaExpression value)
    {
        var member = Target(place, readsOld: false);
        CheckComputable(member, place);
        if (member.ValueType == typeof(DateTime) && Names(value, "ToLocalTime")) throw Refuse(value.Body, "dates are computed in UTC");
        var program = new TypedComputation(value, root).Of(value.Body);
        Put("$set", member, new BsonDocument(Computation.Operator, new BsonArray { "strict", program, IsRequired(member) }));
    }

    public void Add(LambdaExpression place, Array items)
    {
        var list = List(place);
        var (name, added) = (list.IsSet ? "$addToSet" : "$push", list.Element().Store(items.Cast<object?>(), isWritten: true));
        if (DocumentUpdate.Child(_update.GetValue(name, null), list.Path) is { } earlier)
        {
            added = earlier["$each"].AsBsonArray.AddRange(added);
            _changed.RemoveAt(_changed.Count - 1);
        }

        Put(name, list, new BsonDocument("$each", added));
    }

    public void Remove(LambdaExpression place, Array items)
    {
        var list = List(place);
        if (list.Element().Kind != JsonTypeInfoKind.None) throw Refuse(place.Body, "only single values can be removed; set the list");
        Put("$pullAll", list, list.Element().Store(items.Cast<object?>()));
    }

    public BsonDocument Close()
    {
        DocumentUpdate.SortDisjoint(_changed, member => new FieldPath(member.Path), "the update changes");
        CheckNothingIsStale(_changed);
        return _update;
    }

    /// <summary>Only the application can compute a member, and filters would go on seeing its old value.</summary>
    private static void CheckNothingIsStale(List<StoredMember> all)
    {
        var stale = all.SelectMany(member => member.Steps)
            .SelectMany(step => step.Parent!.Members.Concat(OfSubclasses(step.Parent)).Where(own => own.MayDependOn(step)))
            .FirstOrDefault(member => !all.Exists(changed => changed.Path == member.Path));
        if (stale is null) return;
        throw BucketException.Invalid(
            $"{stale.Path} is computed and stored, so the update would leave it stale; set it too, mark it [JsonIgnore], or use Replace");

        static IEnumerable<StoredMember> OfSubclasses(StoredMember owner) =>
            owner.Contract.PolymorphismOptions?.DerivedTypes.SelectMany(kind => (owner with { Type = kind.DerivedType }).Members) ?? [];
    }

    private static IEnumerable<string> PathsOf(BsonDocument update) => update
        .Where(step => step.Name is not ("$unset" or DocumentUpdate.Defaults or UpsertTemplate.Operator))
        .SelectMany(step => step is { Name: ['$', ..], Value: BsonDocument fields } ? fields.Names : [step.Name]);

    private static bool IsRequired(StoredMember member) => member.Type == member.ValueType && member.Type.IsValueType;

    private static StoredMember? Named(StoredMember owner, string name) => owner.Members.FirstOrDefault(member => member.Name == name)
        ?? owner.Members.FirstOrDefault(member => member.Name != RawBson.IdName
            && new[] { member.Name, MemberRules.NameOf(member.Property!) }.Contains(name, StringComparer.OrdinalIgnoreCase));

    private static string StoredPath(StoredMember owner, string path)
    {
        string[] names = path.Split('.', 2);
        var member = owner.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary ? owner.Element() : Named(owner, names[0]);
        if (member is null) return path;
        return (member.Property is null ? names[0] : member.Name) + (names is [_, var rest] ? $".{StoredPath(member, rest)}" : "");
    }

    private static void CheckComputable(StoredMember member, LambdaExpression place)
    {
        bool isPlain = member.Type == typeof(string)
            || ((Scalars.Samples.ContainsKey(Plain(member.Type).Name) || member.ValueType == typeof(DateTimeOffset))
                && member.Store([Activator.CreateInstance(member.ValueType)])[0] is { IsNumeric: true } or BsonBoolean or BsonDateTime);
        if (!isPlain || member.HasOwnConverter || Plain(place.ReturnType) != Plain(member.Type))
            throw Refuse(place.Body, "a bucket cannot compute its stored form; set it to a value");
    }

    private StoredMember List(LambdaExpression place) => Target(place, readsOld: true) is { Kind: JsonTypeInfoKind.Enumerable } list
        ? list
        : throw Refuse(place.Body, "it is not stored as an array");

    /// <summary>A missing field that the update reaches into first gets the value with which it loads.</summary>
    private StoredMember Target(LambdaExpression place, bool readsOld)
    {
        var member = new Places(place, root).Locate(place.Body);
        if (member.Steps is [] or [{ Id.IsKey: true }, ..]) throw Refuse(place.Body, "an update cannot change the id");
        foreach (var step in member.Steps)
        {
            if (step.Path != member.Path || readsOld) Put(DocumentUpdate.Defaults, step, TypedComputation.Stored(step));
        }

        _changed.Add(member);
        return member;
    }

    private void Put(string name, StoredMember member, BsonValue operand) =>
        _update[name] = _update.GetValue(name, new BsonDocument()).AsBsonDocument.Set(member.Path, operand);
}
