using System.Text.Json;
using System.Text.Unicode;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>Reads objects, and arrays of objects, from text that may arrive in pieces. Line breaks may be anywhere.</summary>
internal sealed class JsonDocuments
{
    private JsonReaderState _state = new(JsonInput.Options);
    private bool _hasBegun;
    private long _breaks;

    /// <summary>The bytes of an unfinished document that were already scanned; 0 between documents.</summary>
    private int _scanned;

    /// <summary>1 inside an array of documents.</summary>
    private int _depth;

    /// <summary>The line in which the last document begins.</summary>
    public long Line { get; private set; }

    /// <summary>The line in which it ends, if the text could be cut after that line.</summary>
    public long? EndLine { get; private set; }

    public static BsonArray ReadAll(ReadOnlyMemory<byte> json)
    {
        var (reader, documents) = (new JsonDocuments(), new BsonArray());
        while (reader.Read(ref json, isEnd: true) is { } document) documents.Add(document);
        return documents;
    }

    /// <summary>Null if the text has no further whole document.</summary>
    /// <param name="rest">Loses what was read. The next call gets it again, with any new text after it.</param>
    public BsonDocument? Read(ref ReadOnlyMemory<byte> rest, bool isEnd)
    {
        if (!_hasBegun)
        {
            if (rest.Span is [] or [>= 0x80] or [>= 0x80, _] && !isEnd) return null;
            (rest, _hasBegun) = (JsonInput.WithoutPreamble(rest), true);
        }

        try
        {
            if ((_scanned == 0 && !FindStart(ref rest, isEnd)) || !FindEnd(rest.Span, isEnd)) return null;
            if (!Utf8.IsValid(rest.Span[.._scanned])) throw BucketException.Invalid("invalid JSON: the text is not UTF-8; convert it");
            var document = JsonInput.AsDocument(JsonInput.Parse(rest[.._scanned]), "a document");
            Skip(ref rest, _scanned);
            var after = rest.Span.TrimStart(" \t\r"u8);
            (_scanned, EndLine) = (0, _depth == 0 && (after.IsEmpty ? isEnd : after[0] == '\n') ? _breaks + 1 : null);
            return document;
        }
        catch (JsonException e)
        {
            string within = _scanned > 0 && Line != e.LineNumber + 1 ? $" The document begins in line {Line}." : "";
            throw BucketException.Invalid(JsonInput.Describe(e) + within);
        }
        catch (BucketException e)
        {
            throw BucketException.Invalid($"line {Line}: {e.Message}");
        }
    }

    private bool FindStart(ref ReadOnlyMemory<byte> rest, bool isEnd)
    {
        var reader = new Utf8JsonReader(rest.Span, isEnd, _state);
        bool hasToken;
        do hasToken = reader.Read();
        while (hasToken && reader is { CurrentDepth: 0, TokenType: JsonTokenType.StartArray or JsonTokenType.EndArray });
        Skip(ref rest, (int)(hasToken ? reader.TokenStartIndex : reader.BytesConsumed));
        _state = reader.CurrentState;
        if (!hasToken) return false;
        (Line, _depth, _scanned) = (_breaks + 1, reader.CurrentDepth, 1);
        if (reader.TokenType == JsonTokenType.StartObject) return true;
        string found = reader.TokenType == JsonTokenType.StartArray ? "Array" : $"{reader.TokenType}";
        throw BucketException.Invalid($"a document must be an object, not {found}");
    }

    private bool FindEnd(ReadOnlySpan<byte> text, bool isEnd)
    {
        var reader = new Utf8JsonReader(text[_scanned..], isEnd, _state);
        bool isWhole = false;
        while (!isWhole && reader.Read()) isWhole = reader.CurrentDepth == _depth;
        (_scanned, _state) = (_scanned + (int)reader.BytesConsumed, reader.CurrentState);
        return isWhole;
    }

    private void Skip(ref ReadOnlyMemory<byte> rest, int bytes)
    {
        _breaks += rest.Span[..bytes].Count((byte)'\n');
        rest = rest[bytes..];
    }
}
