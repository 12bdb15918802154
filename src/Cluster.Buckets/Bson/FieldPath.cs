using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

internal interface IValueTest
{
    /// <param name="value">Does not exist where the document, or one element of an array, lacks the field.</param>
    bool Accepts(RawValue value);
}

/// <summary>A dotted path. In an array, a number selects that element and a name selects the field of each element.</summary>
internal sealed class FieldPath
{
    /// <summary>The tested element itself.</summary>
    public static readonly FieldPath Self = new("");

    private readonly byte[] _utf8;

    /// <summary>For a stored path or a part of one. Input goes through <see cref="Parse"/>.</summary>
    public FieldPath(string text) => (Text, _utf8) = (text, Encoding.UTF8.GetBytes(text));

    public string Text { get; }

    public ReadOnlySpan<byte> Utf8 => _utf8;

    public string[] Names => field ??= Text.Split('.');

    public static FieldPath Parse(string text)
    {
        if (text is "" or ['$' or '.', ..] or [.., '.'] || text.Contains("..", StringComparison.Ordinal) || text.Contains('\0'))
            throw BucketException.Invalid($"'{text}' is not a field path; expected names joined by dots, without a leading $");
        RawBson.CheckDepth(text.AsSpan().Count('.') + 1);
        if (text.Contains('$') && Array.Find(text.Split('.'), name => name is "$**" or ['$', '[', ..]) is { } unsupported)
            throw BucketException.Invalid($"{unsupported} in '{text}' is not supported; name an element by its number");
        return new FieldPath(text);
    }

    /// <summary>Also takes one name that begins with $.</summary>
    public static FieldPath ParseAny(string text) => text is ['$', ..] && !text.Contains('.') ? new(text) : Parse(text);

    public override string ToString() => this == Self ? "an element" : Text;

    /// <summary>Whether the test accepts a value at this path. It is asked at least once.</summary>
    public bool Any<T>(RawValue root, T test)
        where T : IValueTest => Any(root, _utf8, test);

    private static bool Any<T>(RawValue value, ReadOnlySpan<byte> path, T test)
        where T : IValueTest
    {
        if (path.IsEmpty) return test.Accepts(value);
        if (!value.IsContainer) return test.Accepts(default);
        int dot = path.IndexOf((byte)'.');
        var name = dot < 0 ? path : path[..dot];
        if (value.Type == BsonType.Document || !name.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
            return Any(value.Field(name), dot < 0 ? [] : path[(dot + 1)..], test);
        bool hasDocuments = false;
        foreach (var element in value)
        {
            if (element.Type != BsonType.Document) continue;
            if (Any(element, path, test)) return true;
            hasDocuments = true;
        }

        return !hasDocuments && test.Accepts(default);
    }
}
