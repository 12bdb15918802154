using System.Globalization;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>A compiled update. Every expression sees the document as it was before the update.</summary>
internal sealed class DocumentUpdate
{
    private readonly List<(FieldPath Path, Func<BsonDocument, BsonValue> Value)> _sets = [];
    private readonly List<FieldPath> _unsets = [];
    private readonly UpdateExpressions _expressions;

    public DocumentUpdate(BsonDocument update, DateTimeOffset now)
    {
        if (update.ElementCount == 0) throw BucketException.Invalid("the update is empty; expected $set or $unset");
        _expressions = new UpdateExpressions(now);
        foreach (var element in update)
        {
            if (element.Name == "$unset")
            {
                _unsets.AddRange(NamesOf(element.Value).Select(FieldPath.Parse));
                continue;
            }

            if (element.Name is ['$', ..] and not "$set")
                throw BucketException.Invalid($"unknown update operator {element.Name}; expected $set, $unset or a field");
            foreach (var set in element.Name == "$set" ? JsonInput.AsDocument(element.Value, "$set") : new BsonDocument(element))
                _sets.Add((FieldPath.Parse(set.Name), _expressions.Compile(set.Value, 1)));
        }

        CheckConflicts();
    }

    public static BsonValue? Child(BsonValue? parent, string name) => parent switch
    {
        BsonDocument document => document.GetValue(name, null),
        BsonArray array when PositionOf(name) is { } position && position < array.Count => array[position],
        _ => null,
    };

    public BsonDocument Apply(BsonDocument document)
    {
        _expressions.BeginDocument();
        var values = _sets.ConvertAll(set => set.Value(document));
        foreach (var ((path, _), value) in _sets.Zip(values))
        {
            BsonValue parent = document;
            foreach (string name in path.Names[..^1]) parent = Child(parent, name) ?? Set(parent, name, new BsonDocument(), path);
            Set(parent, path.Names[^1], value, path);
        }

        foreach (var path in _unsets)
        {
            var parent = path.Names[..^1].Aggregate((BsonValue?)document, Child);
            if (parent is BsonDocument fields) fields.Remove(path.Names[^1]);
            else if (Child(parent, path.Names[^1]) is not null) Set(parent!, path.Names[^1], BsonNull.Value, path);
        }

        return document;
    }

    /// <summary>Refuses a step that would undo a value which an earlier one has set.</summary>
    private void CheckConflicts()
    {
        var later = _unsets.Select(path => path.Text).ToHashSet();
        foreach (var (path, _) in Enumerable.Reverse(_sets))
        {
            for (int end = path.Text.Length; end > 0; end = path.Text.LastIndexOf('.', end - 1))
            {
                if (later.Contains(path.Text[..end]))
                    throw BucketException.Invalid($"the update sets {path.Text}, and also replaces or removes {path.Text[..end]}");
            }

            later.Add(path.Text);
        }
    }

    private static BsonValue Set(BsonValue parent, string name, BsonValue value, FieldPath path)
    {
        if (parent is BsonDocument document) document[name] = value;
        else if (parent is not BsonArray array || PositionOf(name) is not { } position || position > array.Count)
            throw BucketException.Invalid($"cannot set {path.Text}: the {parent.BsonType} on that path has no place for {name}");
        else if (position == array.Count) array.Add(value);
        else array[position] = value;
        return value;
    }

    private static int? PositionOf(string name) =>
        int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out int position) ? position : null;

    private static IEnumerable<string> NamesOf(BsonValue unset) => unset switch
    {
        BsonString name => [name.Value],
        BsonDocument document => document.Names,
        BsonArray names when names.All(name => name.IsString) => names.Select(name => name.AsString),
        _ => throw BucketException.Invalid("$unset needs a field, an array of fields or an object"),
    };
}
