using System.Globalization;
using Cluster.Buckets.Patterns;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>A compiled update. Every step sees the document as it was before the update.</summary>
internal sealed class DocumentUpdate
{
    /// <summary>Computes missing fields, in its order and before all other steps.</summary>
    public const string Defaults = "$defaults";

    /// <summary>MongoDB's order of steps: positions by number, other names by their bytes. A path is followed by those below it.</summary>
    private static readonly Comparer<FieldPath> PathOrder = Comparer<FieldPath>.Create((a, b) =>
        a.Names.Zip(b.Names, CompareNames).FirstOrDefault(order => order != 0, a.Names.Length - b.Names.Length));

    private readonly List<Step> _steps = [];
    private readonly List<(FieldPath Path, Computation Value)> _defaults;
    private readonly UpdateExpressions _expressions;

    /// <param name="ownElements">By path, what a client runs in place of the steps on elements.</param>
    public DocumentUpdate(BsonDocument update, DateTimeOffset now, Dictionary<string, ElementUpdate>? ownElements = null)
        : this(new UpdateExpressions(now, new FilterParser()), update, ownElements)
    {
    }

    /// <param name="expressions">They hold the limits, which an update shares with the updates of its elements.</param>
    public DocumentUpdate(UpdateExpressions expressions, BsonDocument update, Dictionary<string, ElementUpdate>? ownElements = null)
    {
        if (update.ElementCount == 0) throw BucketException.Invalid("the update is empty; expected an operator such as $set");
        var filters = expressions.Filters;
        _expressions = expressions;
        _defaults = [.. JsonInput.AsDocument(update.GetValue(Defaults, new BsonDocument()), Defaults)
            .Select(field => (FieldPath.Parse(field.Name), new Computation(field.Value, filters)))];
        foreach (var element in update.Where(element => element.Name is not ("$unset" or Defaults or ElementUpdate.Operator)))
        {
            var (name, fields) = element.Name is ['$', ..] ? (element.Name, element.Value) : ("$set", new BsonDocument(element));
            if (!UpdateOperator.Names.Contains(name))
                throw BucketException.Unknown($"update operator {name}; expected {string.Join(", ", UpdateOperator.Names)}");
            foreach (var field in JsonInput.AsDocument(fields, name))
            {
                var path = FieldPath.Parse(field.Name);
                _steps.Add(new(name, path,
                    name == "$set" ? _expressions.Compile(field.Value) : new UpdateOperator(name, path, filters).Compile(field.Value)));
            }
        }

        foreach (var list in JsonInput.AsDocument(update.GetValue(ElementUpdate.Operator, new BsonDocument()), ElementUpdate.Operator))
        {
            var path = FieldPath.Parse(list.Name);
            var elements = ownElements?[list.Name] ?? ElementUpdate.Parse(list.Value, expressions);
            _steps.Add(new(ElementUpdate.Operator, path, document => elements.Apply(document, path, expressions)));
        }

        if (update.TryGetValue("$unset", out var unset))
            _steps.AddRange(NamesOf(unset).Select(name => new Step("$unset", FieldPath.Parse(name), _ => null)));

        // What release 0.2.0 accepted keeps its order of steps, which becomes the order of new fields.
        if (!_steps.TrueForAll(step => step.Operator is "$set" or "$unset"))
            _steps = SortDisjoint(_steps, step => step.Path, "the update changes");
    }

    /// <summary>They run before all steps.</summary>
    public Takeovers Takeovers { get; init; } = new(filter: null);

    public static BsonValue? Child(BsonValue? parent, string name) => parent switch
    {
        BsonDocument document => document.GetValue(name, null),
        BsonArray when name == "$" => throw BucketException.Invalid("$ in an array is not supported; name an element by its number"),
        BsonArray array when PositionOf(name) is { } position && position < array.Count => array[position],
        _ => null,
    };

    public static int? PositionOf(string name) =>
        int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out int position) ? position : null;

    /// <summary>Refuses paths of which one contains another.</summary>
    public static List<T> SortDisjoint<T>(IEnumerable<T> items, Func<T, FieldPath> pathOf, string what, string advice = "")
    {
        var sorted = items.OrderBy(pathOf, PathOrder).ToList();
        foreach (var (a, b) in sorted.Select(pathOf).Zip(sorted.Skip(1).Select(pathOf)))
        {
            if (a.Names.Zip(b.Names, CompareNames).Any(order => order != 0)) continue;
            string paths = a.Names.Length == b.Names.Length ? $"{a} twice" : $"both {a} and {b}";
            throw BucketException.Invalid($"{what} {paths}{advice}");
        }

        return sorted;
    }

    /// <summary>Creates missing parents.</summary>
    public static void Set(BsonValue parent, FieldPath path, BsonValue value)
    {
        foreach (string name in path.Names[..^1]) parent = Child(parent, name) ?? Set(parent, name, new BsonDocument(), path);
        Set(parent, path.Names[^1], value, path);
    }

    public BsonDocument Apply(BsonDocument document) => Apply(document, isNew: false);

    public BsonDocument Apply(BsonDocument document, bool isNew)
    {
        _expressions.BeginDocument();
        Pattern.BeginDocument();
        return Change(document, isNew);
    }

    /// <summary>Applies the update within the limits of the document that has begun.</summary>
    public BsonDocument Change(BsonDocument document, bool isNew)
    {
        var borrowed = Takeovers.Take(document);
        foreach (var (path, value) in _defaults)
        {
            if (path.Names.Aggregate((BsonValue?)document, Child) is null && value.Of(document) is { IsBsonNull: false } loaded)
                Set(document, path, _expressions.Copy(loaded));
        }

        var values = _steps.ConvertAll(step => isNew || step.Operator != "$setOnInsert" ? step.Value(document) : null);
        foreach (var ((name, path, _), value) in _steps.Zip(values))
        {
            if (value is not null) Set(document, path, value);
            if (name != "$unset") continue;
            var parent = path.Names[..^1].Aggregate((BsonValue?)document, Child);
            if (parent is BsonDocument fields) fields.Remove(path.Names[^1]);
            else if (Child(parent, path.Names[^1]) is not null) Set(parent!, path.Names[^1], BsonNull.Value, path);
        }

        Takeovers.PutChangesLast(document);
        Takeovers.GiveBack(borrowed);
        return document;
    }

    private static int CompareNames(string a, string b) => (PositionOf(a), PositionOf(b)) switch
    {
        ({ } first, { } second) => first.CompareTo(second),
        (null, null) => string.CompareOrdinal(a, b),
        var (first, _) => first is null ? 1 : -1,
    };

    private static BsonValue Set(BsonValue parent, string name, BsonValue value, FieldPath path)
    {
        if (parent is BsonDocument document) document[name] = value;
        else if (parent is not BsonArray array || PositionOf(name) is not { } position || position > array.Count)
            throw BucketException.Invalid($"cannot set {path.Text}: the {parent.BsonType} on that path has no place for {name}");
        else if (position == array.Count) array.Add(value);
        else array[position] = value;
        return value;
    }

    public static IEnumerable<string> NamesOf(BsonValue unset) => unset switch
    {
        BsonString name => [name.Value],
        BsonDocument document => document.Names,
        BsonArray names when names.All(name => name.IsString) => names.Select(name => name.AsString),
        _ => throw BucketException.Invalid("$unset needs a field, an array of fields or an object"),
    };

    /// <param name="Value">The field's new value in a document; null if there is none to set.</param>
    private sealed record Step(string Operator, FieldPath Path, Func<BsonDocument, BsonValue?> Value);
}
