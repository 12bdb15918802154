using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Builds the document that an upsert inserts: the fields that a valid filter fixes to one value, and then the update.</summary>
internal static class UpsertDocument
{
    public static BsonDocument Of(BsonDocument filter, DocumentUpdate update)
    {
        var document = new BsonDocument();
        foreach (var (path, value) in DocumentUpdate.SortDisjoint(FixedBy(filter), field => field.Path, "the filter of the upsert fixes"))
            DocumentUpdate.Set(document, path, value.DeepClone());
        var wanted = document.GetValue(RawBson.IdName, null)?.DeepClone();
        update.Apply(document, isNew: true);
        var id = document.GetValue(RawBson.IdName, null) ?? ObjectId.GenerateNewId();
        if (wanted is not null && KeyOrder.Compare(KeyBuffer.Encode(wanted), KeyBuffer.Encode(id)) != 0)
            throw BucketException.Invalid($"_id cannot change from {wanted.ToJson()}, which the filter of the upsert gives");
        document.Remove(RawBson.IdName);
        document.InsertAt(0, new BsonElement(RawBson.IdName, id));
        return document;
    }

    private static IEnumerable<(FieldPath Path, BsonValue Value)> FixedBy(BsonValue filter) =>
        filter.AsBsonDocument.SelectMany(part => (part.Name, part.Value) switch
        {
            ("$and", _) or ("$or", BsonArray { Count: 1 }) => part.Value.AsBsonArray.SelectMany(FixedBy),
            (FilterParser.OnInsert, BsonDocument fields) => fields.Select(field => (FieldPath.Parse(field.Name), field.Value)),
            (['$', ..], _) => [],
            _ => ValuesOf(part.Value).Select(value => (FieldPath.Parse(part.Name), value)),
        });

    private static IEnumerable<BsonValue> ValuesOf(BsonValue test)
    {
        if (!FilterParser.IsCondition(test)) return test.IsBsonRegularExpression ? [] : [test];
        return test.AsBsonDocument.SelectMany(part => (part.Name, part.Value) switch
        {
            ("$eq", var value) => [value],
            ("$all", BsonArray values) => values.SelectMany(ValuesOf),
            ("$in", BsonArray values) when new SortedSet<byte[]>(values.Select(KeyBuffer.Encode), KeyOrder.Ascending).Count == 1 =>
                ValuesOf(values[0]),
            _ => [],
        });
    }
}
