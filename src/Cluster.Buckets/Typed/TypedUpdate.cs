using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>Translates the steps of an <see cref="UpdateBuilder{T}"/>.</summary>
internal sealed class TypedUpdate(StoredMember root)
{
    private readonly BsonDocument _update = [];
    private readonly BsonDocument _takeovers = [];
    private readonly List<StoredMember> _changed = [];
    private readonly List<StoredMember> _read = [];
    private readonly Dictionary<string, TypedElements> _elements = [];

    /// <summary>The removed values whose equality only their class knows.</summary>
    private readonly List<(StoredMember List, object?[] Items)> _removed = [];

    public IReadOnlyList<StoredMember> Changed => _changed;

    /// <summary>For the values that the store computes with.</summary>
    public IEnumerable<BsonDocument> FormChecks =>
        _read.Select(member => _takeovers.Contains(member.Path) ? member.FormCheckInAnySpelling : member.FormCheck).Distinct();

    /// <summary>For the end of the query's filter.</summary>
    public BsonDocument[] Conditions =>
        _takeovers.ElementCount == 0 ? [.. CastChecks] : [.. CastChecks, Riders.Of(Riders.Takes, _takeovers)];

    /// <summary>Set if a step makes one random value, which would be wrong for a second document.</summary>
    public string? RandomRefusal { get; private set; }

    /// <summary>Whether code of the application has a say in a value that the update reads, compares or writes.</summary>
    public bool NeedsObjects => _removed is not [] || _changed.Exists(HasCode) || !_changed.TrueForAll(PlainMembers.KeepsItsValue)
        || !_read.TrueForAll(PlainMembers.IsPlain) || _read.Exists(member => member.IsSet) || CultureRules.AreIn(_update)
        || _elements.Values.Any(elements => elements.NeedsObjects);

    private IEnumerable<BsonDocument> CastChecks => _changed.SelectMany(member => member.CheckCasts()).Distinct();

    public void Set(LambdaExpression place, object? value)
    {
        var member = Target(place, readsOld: false);
        if (!TryNarrow(ref value, member.ValueType) || (value is null && IsRequired(member)))
            throw Refuse(place.Body, $"{value ?? "null"} is not a {member.ValueType.Name}");
        var stored = member.Store([value], isWritten: true)[0];
        if (member.IsOpaque) TakeOver(member, Shapes.Like(stored));
        Put("$set", member, new BsonDocument("$literal", stored));
    }

    public void Increment(LambdaExpression place, object amount)
    {
        CheckComputable(new Places(place, root).Locate(place.Body), place);
        var type = amount.GetType();
        var old = Expression.Coalesce(
            Expression.Convert(place.Body, typeof(Nullable<>).MakeGenericType(type)), Expression.Constant(Activator.CreateInstance(type)));
        var sum = Expression.Lambda(Expression.AddChecked(old, Expression.Constant(amount)), place.Parameters);
        Compute(place, sum, allowsMissing: true);
    }

    /// <param name="allowsMissing">A value that the object lacks is null, and does not fail the update.</param>
    public void Compute(LambdaExpression place, LambdaExpression value, bool allowsMissing = false)
    {
        var member = Target(place, readsOld: false);
        CheckComputable(member, place);
        var body = Chains.Balanced(value.Body);
        var program = new TypedComputation(value, root, _read) { IsWritten = !allowsMissing }.Of(body);
        if (IsRandom(body)) RandomRefusal = Refuse(body, "all matches would get the same value; update each by its id").Message;
        Put("$set", member, new BsonDocument(Computation.Operator, new BsonArray { "strict", program, IsRequired(member) }));
    }

    public void Add(LambdaExpression place, Array items)
    {
        var list = List(place);
        if (list.IsSet && list.Element is { Kind: not JsonTypeInfoKind.None } or { Compared.IsTimeField: true })
            throw Refuse(place.Body, "only the application can tell whether the set has that element; set the whole set");
        var (name, added) = (list.IsSet ? "$addToSet" : "$push", list.Element.Store(items.Cast<object?>(), isWritten: true));
        if (list.IsSet && !PlainMembers.HasPlainEquality(list.Element.Type)) _removed.Add((list, [.. items.Cast<object?>()]));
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
        if (list.Element.Kind != JsonTypeInfoKind.None) throw Refuse(place.Body, "only single values can be removed; use RemoveWhere");
        if (!PlainMembers.HasPlainEquality(list.Element.Type) || !PlainMembers.IsPlain(list.Element))
            _removed.Add((list, [.. items.Cast<object?>()]));
        var element = list.Element.Compared;
        var values = new EqualForms(element, place.Body).Of(items.Cast<object?>());
        if (!element.IsTimeField) Put("$pullAll", list, values);
        else if (values.Contains(BsonNull.Value)) throw Refuse(place.Body, "null cannot be removed from a list of dates; set the list");
        else Put("$pull", list, new BsonDocument(element.Name, new BsonDocument("$in", values)));
    }

    public void RemoveKey(LambdaExpression place, object key)
    {
        var dictionary = Target(place, readsOld: true);
        if (dictionary.Kind != JsonTypeInfoKind.Dictionary) throw Refuse(place.Body, "it is not a stored dictionary");
        var entry = dictionary.Item(key) ?? throw Refuse(place.Body, "the key must be a string, whole number, enum, Guid or DateOnly");
        _changed[^1] = entry; // Other steps may change other keys.
        Put("$unset", entry, true);
    }

    public void ChangeElements(LambdaExpression place, TypedElements elements)
    {
        var list = List(place);
        if (!elements.Fits(list.Element)) throw Refuse(place.Body, "its elements are stored in another form than their type; set the list");
        if (list.IsSet && elements.Change is not null) throw Refuse(place.Body, "changed elements may become equal; set the whole set");
        _elements[list.Path] = elements;
        Put(ElementUpdate.Operator, list, elements.InStore());
    }

    public Dictionary<string, ElementUpdate> ElementsInClient() => _elements.ToDictionary(own => own.Key, own => own.Value.InClient());

    /// <summary>Does for one document what its stored values do not show: it removes the elements that equal the given ones.</summary>
    public BsonDocument RemoveEqual(BsonDocument document)
    {
        foreach (var (list, items) in _removed)
        {
            if (list.Path.Split('.').Aggregate((BsonValue?)document, DocumentUpdate.Child) is not BsonArray stored) continue;
            var others = stored.Where(element => !items.Contains(list.Element.Load(element)));
            DocumentUpdate.Set(document, new FieldPath(list.Path), new BsonArray(others));
        }

        return document;
    }

    public BsonDocument Close()
    {
        if (_changed is []) throw BucketException.Invalid("the update names no member");
        const string Advice = "; one update can change a member in only one way, so put several updates into a batch";
        DocumentUpdate.SortDisjoint(_changed, member => new FieldPath(member.Path), "the update changes", Advice);
        return _update;
    }

    /// <summary>The code of any member of an owner may have a rule for this one.</summary>
    private static bool HasCode(StoredMember member) => member.Steps.Any(step =>
        step.Property is not null && Initializers.KindsOf(step.Parent!.Contract).Exists(LoadingCode.RunsIn));

    private static bool IsRequired(StoredMember member) => member.Type == member.ValueType && member.Type.IsValueType;

    private static void CheckComputable(StoredMember member, LambdaExpression place)
    {
        bool isPlain = member.Type == typeof(string)
            || (Scalars.Samples.ContainsKey(Plain(member.Type).Name)
                && member.StoreOne(Activator.CreateInstance(member.ValueType)) is { IsNumeric: true } or BsonBoolean);
        if (!isPlain || member.HasOwnConverter || Plain(place.ReturnType) != Plain(member.Type))
            throw Refuse(place.Body, "a bucket cannot compute its stored form; set it to a value");
    }

    private static BsonArray Required(StoredMember step) =>
        ["require", TypedComputation.Stored(step), $"the update needs {step.Path}, which a matching object lacks"];

    private StoredMember List(LambdaExpression place) => Target(place, readsOld: true) is { Kind: JsonTypeInfoKind.Enumerable } list
        ? list
        : throw Refuse(place.Body, "it is not stored as an array");

    /// <summary>A missing field that the update reaches into first gets the value with which it loads.</summary>
    private StoredMember Target(LambdaExpression place, bool readsOld)
    {
        var member = new Places(place, root).Locate(place.Body);
        if (member.Steps is [] or [{ IsKey: true }, ..]) throw Refuse(place.Body, "an update cannot change the id");
        foreach (var step in member.Steps)
        {
            bool isLast = step.Path == member.Path;
            TakeOver(step, step.Shape);
            // As in C#, a step changes an object or an element that is there. It makes none.
            if (!isLast || step.IsAtPosition) Put(DocumentUpdate.Defaults, step, Required(step));
            else if (readsOld) Put(DocumentUpdate.Defaults, step, TypedComputation.Stored(step));
        }

        _changed.Add(member);
        return member;
    }

    private void TakeOver(StoredMember member, BsonValue shape)
    {
        if (member.Property is null) return;
        var known = member.Parent!.Contract.Properties.Select(property => property.Name);
        string former = FormerNames.OtherSpellingOf(member) ?? member.Name;
        _takeovers[member.Path] = new BsonDocument { [LoadedKeys.Former] = former, [LoadedKeys.Shape] = shape }
            .Add(Takeovers.Known, new BsonArray(known))
            .Add(Takeovers.Keeps, true, condition: member.FormerName is not null);
    }

    private void Put(string name, StoredMember member, BsonValue operand) =>
        _update[name] = _update.GetValue(name, new BsonDocument()).AsBsonDocument.Set(member.Path, operand);
}
