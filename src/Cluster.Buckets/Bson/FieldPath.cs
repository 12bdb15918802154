using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets;

internal interface IValueTest
{
    bool Accepts(RawValue value);
}

/// <summary>A dotted path. In an array, a number selects that element and a name selects the field of each element.</summary>
internal sealed class FieldPath
{
    private readonly byte[] _utf8;

    public FieldPath(string text)
    {
        if (text is "" or ['$' or '.', ..] or [.., '.'] || text.Contains("..", StringComparison.Ordinal) || text.Contains('\0'))
            throw BucketException.Invalid($"'{text}' is not a field path; expected names joined by dots, without a leading $");
        RawBson.CheckDepth(text.AsSpan().Count('.') + 1);
        (Text, _utf8) = (text, Encoding.UTF8.GetBytes(text));
    }

    public string Text { get; }

    public string[] Names => field ??= Text.Split('.');

    /// <summary>Whether the test accepts a value at this path. <paramref name="found"/> says whether there is any value.</summary>
    public bool Any<T>(ReadOnlySpan<byte> document, T test, out bool found)
        where T : IValueTest
    {
        found = false;
        return Any(RawValue.Document(document), _utf8, test, ref found);
    }

    private static bool Any<T>(RawValue value, ReadOnlySpan<byte> path, T test, ref bool found)
        where T : IValueTest
    {
        if (path.IsEmpty)
        {
            found |= value.Exists;
            return value.Exists && test.Accepts(value);
        }

        if (!value.IsContainer) return false;
        int dot = path.IndexOf((byte)'.');
        var name = dot < 0 ? path : path[..dot];
        if (value.Type == BsonType.Document || !name.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
            return Any(value.Field(name), dot < 0 ? [] : path[(dot + 1)..], test, ref found);
        foreach (var element in value)
            if (element.Type == BsonType.Document && Any(element, path, test, ref found)) return true;
        return false;
    }
}
