using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>A field of an index or a sort.</summary>
internal sealed record OrderedField(FieldPath Path, bool IsDescending)
{
    public const int FieldsMax = 16;

    private static readonly byte[] MissingAscending = KeyBuffer.Copy(KeyBuffer.Null, invert: false);
    private static readonly byte[] MissingDescending = KeyBuffer.Copy(KeyBuffer.Null, invert: true);

    /// <summary>For a name such as "age desc": the field that is meant if the rest is another syntax for the direction.</summary>
    public string? MayMean { get; private init; }

    /// <summary>For a key of a sort that no document stores: the program that computes it.</summary>
    public BsonValue? Program { get; init; }

    private byte[] Missing => IsDescending ? MissingDescending : MissingAscending;

    /// <summary>Reads a list such as "city,-age". Quotes protect a name that looks like another syntax for the direction.</summary>
    public static OrderedField[] ParseList(string text)
    {
        var fields = ReadList(text);
        if (fields.Length > FieldsMax || fields[0].Path.Text is ['{' or '[', ..])
            throw BucketException.Invalid($"expected up to {FieldsMax} fields in the form city,-age");
        return Array.ConvertAll(fields, field => field.Path.Text is ['"', not ('-' or ' '), ..] and [.., not ' ', '"']
            ? field with { Path = FieldPath.Parse(field.Path.Text[1..^1]) }
            : field with { Path = FieldPath.Parse(field.Path.Text), MayMean = WithoutDirection(field.Path.Text) });
    }

    /// <summary>Checks nothing, so that every index that was once accepted can be read and dropped.</summary>
    public static OrderedField[] ReadList(string text) => Array.ConvertAll(
        text.Split(',', StringSplitOptions.TrimEntries),
        name => new OrderedField(new FieldPath(name is ['-', .. var rest] ? rest : name), name is ['-', ..]));

    /// <summary>The key of a missing value has the bytes of null, and is known by its identity.</summary>
    public static bool IsMissing(byte[] key) => key == MissingAscending || key == MissingDescending;

    /// <summary>True also for a missing value. No other key has one byte and either of these values.</summary>
    public static bool IsNull(byte[] key) => key is [KeyBuffer.NullRank or byte.MaxValue - KeyBuffer.NullRank];

    /// <summary>Replaces the list's content by the field's keys, in the document's order. There is at least one.</summary>
    public void GetKeys(RawValue root, List<byte[]> keys, KeyVersion version = KeyVersion.Second)
    {
        keys.Clear();
        Path.Any(root, new Collector(this, keys, version));
        if (keys.Count == 0) keys.Add(Missing);
    }

    public override string ToString() => IsDescending ? "-" + Path.Text : Path.Text;

    private static string? WithoutDirection(string name)
    {
        char[] separators = [' ', '\t', ':', '='];
        int last = name.LastIndexOfAny(separators);
        return name is ['+' or ' ', .. var rest] ? rest
            : last > 0 && name[(last + 1)..].ToLowerInvariant() is "asc" or "desc" or "ascending" or "descending" or "1" or "+1" or "-1"
                ? name[..last].TrimEnd(separators)
                : null;
    }

    private readonly struct Collector(OrderedField field, List<byte[]> keys, KeyVersion version) : IValueTest
    {
        public bool Accepts(RawValue value)
        {
            int before = keys.Count;
            if (value.Type == BsonType.Array) foreach (var element in value) Add(element);
            else if (value.Exists) Add(value);
            if (keys.Count == before && version != KeyVersion.First) keys.Add(field.Missing);
            return false;
        }

        private void Add(RawValue value) => keys.Add(KeyBuffer.Copy(KeyBuffer.Encode(value, version), field.IsDescending));
    }
}
