using System.Buffers.Binary;
using Cluster.Commands.Json;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>The value of the module type `ReJSON-RL`: its id, one string after its kind, and an end mark (docs/formats/rdb.md).</summary>
internal static class JsonDump
{
    public const string Rule = "a JSON document must be valid, with at most 32 MiB and 128 levels";

    /// <summary>A length of 64 bits.</summary>
    public const int IdBytes = 1 + sizeof(ulong);

    /// <summary>The type's name, and in the low ten bits the version of its encoding.</summary>
    private const ulong AsText = 0x45E25238DF912C03, AsCbor = AsText + 1;

    private const byte StringKind = 5, End = 0;

    /// <param name="value">The start of a module's value.</param>
    public static bool IsAt(ReadOnlySpan<byte> value) =>
        value.Length >= IdBytes && value[0] == DumpFormat.Length64 && BinaryPrimitives.ReadUInt64BigEndian(value[1..]) is AsText or AsCbor;

    public static void Append(ByteBuffer to, ReadOnlySpan<byte> text)
    {
        to.AppendLength(AsText);
        to.Append(StringKind);
        to.AppendString(text);
        to.Append(End);
    }

    /// <summary>Gives the buffer the canonical text. Returns false if the document is invalid, or past a limit.</summary>
    public static bool TryRead(ref DumpInput input, ByteBuffer stored, ByteBuffer decoded, ByteBuffer canonical)
    {
        bool isCbor = input.Length() == AsCbor;
        ThrowUnless(input.Length() == StringKind);
        var text = input.String(stored);
        ThrowUnless(input.Length() == End);
        if (input.HasSkipped || (isCbor && !CborDocument.TryToJson(input.Keys, text, decoded))) return false;
        return new JsonParser(input.Keys, canonical).Parse(isCbor ? decoded.Span : text) is null;
    }
}
