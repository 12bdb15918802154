using System.Buffers;

namespace Cluster.Commands.Json;

/// <summary>In lower case their names are the replies of JSON.TYPE. The last three are stored in references.</summary>
internal enum JsonKind : byte
{
    Null = 0,
    Boolean = 1,
    Integer = 2,
    Number = 3,
    String = 4,
    Array = 5,
    Object = 6,
}

/// <summary>Works on the canonical text that <see cref="JsonParser"/> writes (docs/formats/json.md). It checks nothing.</summary>
internal static class JsonText
{
    private const int UnicodeEscapeBytes = 6;

    private static readonly SearchValues<byte> Structure = SearchValues.Create("\"[]{}"u8);

    private static readonly SearchValues<byte> Escaped =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Select(code => (byte)code), (byte)'"', (byte)'\\']);

    private static ReadOnlySpan<byte> ShortEscaped => "\"\\\b\f\n\r\t"u8;

    private static ReadOnlySpan<byte> ShortEscapes => "\"\\bfnrt"u8;

    public static JsonKind KindOf(ReadOnlySpan<byte> text) => (char)text[0] switch
    {
        '{' => JsonKind.Object,
        '[' => JsonKind.Array,
        '"' => JsonKind.String,
        'n' => JsonKind.Null,
        't' or 'f' => JsonKind.Boolean,
        _ => text.ContainsAny((byte)'.', (byte)'e') ? JsonKind.Number : JsonKind.Integer,
    };

    /// <summary>The offset after the value that begins at that one.</summary>
    public static int EndOf(ReadOnlySpan<byte> text, int at)
    {
        if (text[at] == '"') return EndOfString(text, at);
        if (text[at] is not ((byte)'[' or (byte)'{')) return text[at..].IndexOfAny(",]}"u8) is >= 0 and var end ? at + end : text.Length;
        for (int depth = 0; ;)
        {
            at += text[at..].IndexOfAny(Structure);
            if (text[at] == '"')
            {
                at = EndOfString(text, at);
                continue;
            }

            depth += text[at++] is (byte)'[' or (byte)'{' ? 1 : -1;
            if (depth == 0) return at;
        }
    }

    /// <summary>Appends what stands between the quotes of that string.</summary>
    public static void AppendEscaped(this ByteBuffer to, ReadOnlySpan<byte> raw)
    {
        for (int at; (at = raw.IndexOfAny(Escaped)) >= 0; raw = raw[(at + 1)..])
        {
            to.Append(raw[..at]);
            int known = ShortEscaped.IndexOf(raw[at]);
            if (known >= 0) to.Append([(byte)'\\', ShortEscapes[known]]);
            else to.Append([.. "\\u00"u8, (byte)('0' + (raw[at] >> 4)), "0123456789abcdef"u8[raw[at] & 15]]);
        }

        to.Append(raw);
    }

    /// <summary>The bytes of a string, from what stands between its quotes.</summary>
    public static ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> escaped)
    {
        if (!escaped.Contains((byte)'\\')) return escaped;
        var raw = new ByteBuffer();
        for (int at; (at = escaped.IndexOf((byte)'\\')) >= 0;)
        {
            raw.Append(escaped[..at]);
            int known = ShortEscapes.IndexOf(escaped[at + 1]);
            raw.Append(known >= 0 ? ShortEscaped[known] : Convert.FromHexString(escaped.Slice(at + 4, 2))[0]);
            escaped = escaped[(at + (known >= 0 ? 2 : UnicodeEscapeBytes))..];
        }

        raw.Append(escaped);
        return raw.Span;
    }

    /// <summary>The order of members does not count. An integer never equals a number with a fraction or exponent.</summary>
    public static bool AreEqual(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        if (left.SequenceEqual(right)) return true;
        if (left.Length != right.Length || left[0] != right[0] || KindOf(left) < JsonKind.Array) return false;
        var (ours, theirs) = (SortedChildren(left), SortedChildren(right));
        if (ours.Count != theirs.Count) return false;
        foreach (var (one, other) in ours.Zip(theirs))
            if (one.Name != other.Name || !AreEqual(left[one.Value], right[other.Value])) return false;
        return true;
    }

    /// <summary>A name as a key of a dictionary.</summary>
    public static string KeyOf(ReadOnlySpan<byte> name) => System.Text.Encoding.Latin1.GetString(name);

    private static List<(string Name, Range Value)> SortedChildren(ReadOnlySpan<byte> text)
    {
        List<(string Name, Range Value)> all = [];
        for (var child = new JsonChildren(); child.MoveNext(text);) all.Add((KeyOf(text[child.Name]), child.Value));
        if (text[0] == '{') all.Sort(static (one, other) => string.CompareOrdinal(one.Name, other.Name));
        return all;
    }

    private static int EndOfString(ReadOnlySpan<byte> text, int at)
    {
        for (at++; ; at += 2)
        {
            at += text[at..].IndexOfAny((byte)'"', (byte)'\\');
            if (text[at] == '"') return at + 1;
        }
    }
}

/// <summary>A cursor over the members or elements in the canonical text of an object or array.</summary>
internal struct JsonChildren
{
    /// <summary>Without its quotes. Empty for an element.</summary>
    public Range Name { get; private set; }

    /// <summary>Where the member's name, or the element, begins.</summary>
    public int Start { get; private set; }

    public int ValueStart { get; private set; }

    public int End { get; private set; }

    public readonly Range Value => ValueStart..End;

    public bool MoveNext(ReadOnlySpan<byte> text)
    {
        if (End + 1 >= text.Length - 1) return false;
        Start = End + 1;
        ValueStart = text[0] == '{' ? JsonText.EndOf(text, Start) + 1 : Start;
        if (text[0] == '{') Name = (Start + 1)..(ValueStart - 2);
        End = JsonText.EndOf(text, ValueStart);
        return true;
    }
}
