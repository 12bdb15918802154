using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>A field of an index or a sort.</summary>
internal sealed record OrderedField(FieldPath Path, bool IsDescending)
{
    private const int FieldsMax = 16;

    /// <summary>Reads a list such as "city,-age".</summary>
    public static OrderedField[] ParseList(string text)
    {
        string[] names = text.Split(',', StringSplitOptions.TrimEntries);
        if (names.Length > FieldsMax || names[0].StartsWith('{'))
            throw BucketException.Invalid($"expected up to {FieldsMax} fields in the form city,-age");
        return Array.ConvertAll(names, name => new OrderedField(new FieldPath(name is ['-', .. var rest] ? rest : name), name[0] == '-'));
    }

    /// <summary>Replaces the list's content by the field's keys, in order. Without a value, it adds null and returns false.</summary>
    public bool GetKeys(ReadOnlySpan<byte> document, List<byte[]> keys)
    {
        keys.Clear();
        Path.Any(document, new Collector(keys, IsDescending), out _);
        KeyOrder.SortDistinct(keys);
        if (keys.Count > 0) return true;
        keys.Add(KeyBuffer.Copy(KeyBuffer.Null, IsDescending));
        return false;
    }

    public override string ToString() => IsDescending ? "-" + Path.Text : Path.Text;

    private readonly struct Collector(List<byte[]> keys, bool invert) : IValueTest
    {
        public bool Accepts(RawValue value)
        {
            if (value.Type != BsonType.Array) Add(value);
            else foreach (var element in value) Add(element);
            return false;
        }

        private void Add(RawValue value) => keys.Add(KeyBuffer.Copy(KeyBuffer.Encode(value), invert));
    }
}
