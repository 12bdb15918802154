using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>
/// Changes or removes the elements of an array that match. Each is put into a document of its own, as the field <see cref="Field"/>, so
/// that the ordinary filters and updates apply to it.
/// </summary>
/// <param name="change">Null removes the matches.</param>
internal sealed class ElementUpdate(Func<BsonDocument, bool> matches, Func<BsonDocument, BsonDocument>? change)
{
    public const string Operator = "$elements", Field = "element", Where = "filter", Update = "update";

    public static ElementUpdate Parse(BsonValue operand, UpdateExpressions expressions)
    {
        var parts = JsonInput.AsDocument(operand, Operator);
        if (parts.Names.ToArray() is not ([Where] or [Where, Update]))
            throw BucketException.Invalid($"{Operator} needs a {Where}, and then at most an {Update}");
        var filter = JsonInput.AsDocument(parts[Where], Where);
        var test = expressions.Filters.Parse(filter);
        if (!parts.Contains(Update)) return new(test.Matches, change: null);
        var update = new DocumentUpdate(expressions, JsonInput.AsDocument(parts[Update], Update)) { Takeovers = new(filter) };
        return new(test.Matches, holder => update.Change(holder, isNew: false));
    }

    /// <summary>The new array, or null if the document has none. The document stays as it is, because other steps read it.</summary>
    public BsonArray? Apply(BsonDocument document, FieldPath path, UpdateExpressions expressions)
    {
        var old = path.Names.Aggregate((BsonValue?)document, DocumentUpdate.Child);
        if (old is null or BsonNull) return null;
        if (old is not BsonArray elements) throw BucketException.Invalid($"{Operator} needs an array in {path}, not {old.BsonType}");
        var result = new BsonArray();
        long changedBytes = expressions.ChangedBytes;
        foreach (var element in elements)
        {
            if (!matches(new(Field, element))) result.Add(element);
            else if (change?.Invoke(new(Field, element.DeepClone())) is { } changed)
            {
                result.Add(changed.GetValue(Field, BsonNull.Value));
                // A short update can put a large value into many elements, so checking only the result would be too late.
                changedBytes += RawValue.Document(RawBson.Encode(changed)).Field("element"u8).Bytes.Length;
                RawBson.CheckSize(changedBytes);
                expressions.ChangedBytes = changedBytes; // This replaces what the lists within the element have counted.
            }
        }

        return result;
    }
}
