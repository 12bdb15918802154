using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Unicode;

namespace Cluster.Commands.Json;

/// <summary>A value in canonical text.</summary>
/// <param name="Depth">Its levels of objects and arrays.</param>
internal readonly record struct JsonValue(ReadOnlyMemory<byte> Text, int Depth = 0)
{
    public static readonly JsonValue Zero = new("0"u8.ToArray()), True = new("true"u8.ToArray()), False = new("false"u8.ToArray());
    public static readonly JsonValue NoElements = new("[]"u8.ToArray(), Depth: 1), NoMembers = new("{}"u8.ToArray(), Depth: 1);
}

/// <summary>Checks JSON, and writes it as canonical text (docs/formats/json.md).</summary>
/// <param name="keys">Those of the command whose work this is, if any.</param>
internal sealed class JsonParser(Keyspace? keys, ByteBuffer to)
{
    public const int DepthMax = 128;

    /// <summary>A dump and a feed have a document as one string. Its pages, up to four times its text, must fit in a record.</summary>
    public const int BytesMax = 32 << 20;

    public const string PastLimit = "ERR a JSON document has at most 32 MiB and 128 levels";

    /// <summary>For each open object its offset, inverted, and then the hashes of its names.</summary>
    private List<int>? _open;

    private ByteBuffer? _raw;

    /// <summary>The levels of the last value.</summary>
    public int Depth { get; private set; }

    /// <summary>Returns null, or the error for the client.</summary>
    public static string? Parse(Keyspace keys, ReadOnlySpan<byte> text, out JsonValue value)
    {
        var to = keys.RentBuffer();
        var parser = new JsonParser(keys, to);
        string? error = parser.Parse(text);
        value = new JsonValue(to.Memory, parser.Depth);
        return error;
    }

    /// <summary>Replaces the buffer's content. Returns null, or the error for the client.</summary>
    public string? Parse(ReadOnlySpan<byte> text)
    {
        to.Clear();
        keys?.NoteEntry(text.Length);
        if (!Utf8.IsValid(text)) return "ERR invalid JSON: it is not UTF-8";
        to.GetSpan(Math.Min(text.Length, BytesMax));
        var reader = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = DepthMax + 1 });
        try
        {
            while (reader.Read())
            {
                keys?.Spend();
                if (!TryAppend(ref reader)) return $"ERR invalid JSON: the number at byte {reader.TokenStartIndex} is out of range";
                if (Depth > DepthMax || to.Length > BytesMax) return PastLimit;
            }

            return null;
        }
        catch (JsonException e)
        {
            return $"ERR invalid JSON at line {e.LineNumber + 1} column {e.BytePositionInLine + 1}";
        }
        catch (InvalidOperationException)
        {
            return $"ERR invalid JSON: the string at byte {reader.TokenStartIndex} has half a surrogate pair";
        }
    }

    private bool TryAppend(ref Utf8JsonReader reader)
    {
        var token = reader.TokenType;
        bool closes = token is JsonTokenType.EndObject or JsonTokenType.EndArray;
        if (!closes && to.Length > 0 && (char)to.Span[^1] is not ('[' or '{' or ':')) to.Append((byte)',');
        int start = to.Length;
        switch (token)
        {
            case JsonTokenType.String:
                AppendString(ref reader);
                return true;
            case JsonTokenType.PropertyName:
                AppendString(ref reader);
                var hash = default(HashCode);
                hash.AddBytes(to.Span[start..]);
                _open!.Add(hash.ToHashCode() & int.MaxValue);
                to.Append((byte)':');
                return true;
            case JsonTokenType.Number when !JsonNumber.IsCanonical(reader.ValueSpan):
                var number = JsonNumber.Parse(reader.ValueSpan);
                if (double.IsFinite(number.Real)) number.AppendTo(to);
                return double.IsFinite(number.Real);
        }

        to.Append(reader.ValueSpan);
        if (token is JsonTokenType.StartObject or JsonTokenType.StartArray) Depth = Math.Max(Depth, reader.CurrentDepth + 1);
        if (token == JsonTokenType.StartObject) (_open ??= []).Add(~start);
        if (token == JsonTokenType.EndObject) EndObject(_open!);
        return true;
    }

    private void AppendString(ref Utf8JsonReader reader)
    {
        to.Append((byte)'"');
        if (reader.ValueIsEscaped)
        {
            var room = (_raw ??= new ByteBuffer()).GetSpan(reader.ValueSpan.Length);
            keys?.Spend(reader.ValueSpan.Length / 64);
            to.AppendEscaped(room[..reader.CopyString(room)]);
        }
        else
        {
            to.Append(reader.ValueSpan);
        }

        to.Append((byte)'"');
    }

    private void EndObject(List<int> open)
    {
        int mark = open.FindLastIndex(static item => item < 0);
        var hashes = CollectionsMarshal.AsSpan(open)[(mark + 1)..];
        hashes.Sort();
        bool mayRepeat = false;
        for (int i = 1; i < hashes.Length; i++) mayRepeat |= hashes[i] == hashes[i - 1];
        if (mayRepeat) DropRepeatedNames(~open[mark]);
        open.RemoveRange(mark, open.Count - mark);
    }

    /// <summary>A name keeps its first place and its last value.</summary>
    private void DropRepeatedNames(int start)
    {
        byte[] text = [.. to.Span[start..]];
        OrderedDictionary<string, Range> members = [];
        for (var child = new JsonChildren(); child.MoveNext(text);)
        {
            keys?.Spend(2 + (child.End - child.Start) / 64);
            members[JsonText.KeyOf(text.AsSpan(child.Name))] = child.Start..child.End;
        }

        to.Truncate(start);
        foreach (var member in members.Values)
        {
            to.Append((byte)(to.Length == start ? '{' : ','));
            to.Append(text.AsSpan(member));
        }

        to.Append((byte)'}');
    }
}
