using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// An object has only the text of a date, id or decimal that it holds as a string or as untyped JSON. When it replaces its document, such
/// a value gets its stored type back. Values are known by their field and content, because an array's elements may have moved.
/// </summary>
internal static class StoredTypes
{
    public static void Restore(BsonDocument replacement, BsonDocument stored)
    {
        var known = new Dictionary<(string Path, string Plain), Queue<BsonValue>>();
        var paths = new HashSet<string>();
        Map(stored, "", (path, value) =>
        {
            if (value is BsonDateTime or BsonObjectId or BsonBinaryData or BsonDecimal128 or BsonInt64 or BsonDouble) paths.Add(path);
            return value;
        });
        Map(stored, "", (path, value) =>
        {
            if (!paths.Contains(path)) return value;
            var key = (path, PlainOf(value));
            (known.GetValueOrDefault(key) ?? (known[key] = [])).Enqueue(value);
            return value;
        });
        Map(replacement, "", (path, value) =>
            value is BsonString or BsonInt32 or BsonInt64 or BsonDouble && paths.Contains(path)
            && known.TryGetValue((path, PlainOf(value)), out var same) && same.TryDequeue(out var original)
                ? original
                : value);
        if (replacement.TryGetValue(RawBson.IdName, out var own) && stored.TryGetValue(RawBson.IdName, out var id)
            && PlainOf(own) == PlainOf(id))
            replacement[RawBson.IdName] = id;
    }

    private static string PlainOf(BsonValue value) => value.IsNumeric && (!value.IsDouble || double.IsFinite(value.AsDouble))
        ? Encoding.Latin1.GetString(KeyBuffer.Encode(value))
        : JsonText.OfValue(value, JsonForm.Plain);

    private static BsonValue Map(BsonValue value, string path, Func<string, BsonValue, BsonValue> map)
    {
        if (value is BsonDocument document)
            for (int i = 0; i < document.ElementCount; i++) document[i] = Map(document[i], $"{path}.{document.GetElement(i).Name}", map);
        else if (value is BsonArray array)
            for (int i = 0; i < array.Count; i++) array[i] = Map(array[i], path, map);
        else
            return map(path, value);
        return value;
    }
}
