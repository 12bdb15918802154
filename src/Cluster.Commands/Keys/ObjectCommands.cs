using Cluster.Commands.Collections;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Usage;
using static Cluster.Commands.Table.CommandTraits;

namespace Cluster.Commands.Keys;

/// <summary>OBJECT and MEMORY USAGE: how a key is stored, in the terms of Redis.</summary>
internal static class ObjectCommands
{
    /// <summary>As `maxmemory` counts a key, apart from its name and value.</summary>
    private static readonly int EntryBytes = DataSize.EntryBytes + KeyOperationFormat.HeaderBytes(false);

    private const int SampledPages = 256;
    private const int EmbeddedStringBytesMax = 44;
    private const int ListpackElementsMax = 128;

    private static readonly KeyPositions AfterSubcommand = new(2, 2);

    internal static readonly DataCommand[] All =
    [
        new("object", -2, ReadOnly, AfterSubcommand, "subcommand [argument ...]", "Describes how a key is stored.", Object),
    ];

    /// <summary>The only subcommand of MEMORY that runs on a shard.</summary>
    public static readonly DataCommand MemoryUsage =
        new("memory", -3, ReadOnly, AfterSubcommand, "USAGE key [SAMPLES count]", "Estimates the bytes of a key.", Usage);

    private static void Object(ref CommandCall call)
    {
        bool isHelp = call.Is(1, "HELP"u8);
        if (!(isHelp || call.Is(1, "ENCODING"u8) || call.Is(1, "REFCOUNT"u8) || call.Is(1, "IDLETIME"u8) || call.Is(1, "FREQ"u8)))
            call.Fail($"ERR unknown subcommand '{call.Arguments.Text(1)}'. Try OBJECT HELP.");
        else if (call.Count != (isHelp ? 2 : 3))
            call.Fail($"ERR wrong number of arguments for 'object|{call.Arguments.Text(1).ToLowerInvariant()}' command");
        else if (isHelp) Help(ref call);
        else if (call.Keys.Find(call[2]) is not { Exists: true } key) call.Reply.Nil();
        else if (call.Is(1, "ENCODING"u8)) call.Reply.Bulk(EncodingOf(call.Keys, call[2], key));
        else if (call.Is(1, "FREQ"u8)) call.Reply.Integer(call.Keys.Staged.HeatOf(call[2]).Frequency);
        else call.Reply.Integer(call.Is(1, "REFCOUNT"u8) ? 1 : call.Keys.Staged.HeatOf(call[2]).IdleSeconds);
    }

    private static void Help(ref CommandCall call)
    {
        call.Reply.ArrayHeader(6);
        call.Reply.Simple("OBJECT <subcommand> [argument ...], with one of these subcommands:"u8);
        call.Reply.Simple("ENCODING <key>: the encoding of Redis that is nearest to how the key is stored."u8);
        call.Reply.Simple("FREQ <key>: the logarithmic counter of its uses."u8);
        call.Reply.Simple("IDLETIME <key>: the seconds since its last use."u8);
        call.Reply.Simple("REFCOUNT <key>: 1, because keys share no values."u8);
        call.Reply.Simple("HELP"u8);
    }

    private static ReadOnlySpan<byte> EncodingOf(Keyspace keys, ReadOnlySpan<byte> name, StoredKey key)
    {
        if (key.Type == KeyType.Stream) return "stream"u8;
        if (key.Type == KeyType.Json) return "raw"u8;
        if (key.Type == KeyType.String)
        {
            if (key.Length > EmbeddedStringBytesMax || KeyTags.HasPages(key.Tag)) return "raw"u8;
            return StrictInteger.TryParse(keys.ReadString(name).Span, out _) ? "int"u8 : "embstr"u8;
        }

        if (!KeyTags.HasPages(key.Tag))
        {
            var small = keys.Open(name, key.Type)!;
            if (key.Type == KeyType.Set && HasOnlyIntegers(small.Table)) return "intset"u8;
            if (key.Type == KeyType.List || small.Table.Count <= ListpackElementsMax) return "listpack"u8;
        }

        return key.Type == KeyType.List ? "quicklist"u8 : key.Type == KeyType.SortedSet ? "skiplist"u8 : "hashtable"u8;
    }

    private static bool HasOnlyIntegers(HashTable set)
    {
        foreach (var member in set)
            if (!StrictInteger.TryParse(member.Key, out _)) return false;
        return true;
    }

    private static void Usage(ref CommandCall call)
    {
        if (!TryParseUsage(ref call, out bool isExact)) return;
        var key = call.Keys.Find(call[2]);
        if (!key.Exists)
        {
            call.Reply.Nil();
            return;
        }

        long bytes = EntryBytes + call[2].Length + key.Length;
        if (KeyTags.HasPages(key.Tag)) bytes += BytesOfPages(call.Keys, PageRange.OfHead(call.Keys.ReadStored(call[2]).Span), isExact);
        call.Reply.Integer(bytes);
    }

    private static bool TryParseUsage(ref CommandCall call, out bool isExact)
    {
        isExact = false;
        if (!call.Is(1, "USAGE"u8)) return call.Fail("ERR only MEMORY USAGE runs in a script"u8);
        for (int i = 3; i < call.Count; i += 2)
        {
            if (!call.Is(i, "SAMPLES"u8) || i + 1 == call.Count) return call.FailSyntax();
            if (!call.TryInteger(i + 1, out long samples)) return false;
            if (samples < 0) return call.FailSyntax();
            isExact = samples == 0;
        }

        return true;
    }

    /// <summary>The directory knows the length of each page, so nothing is read.</summary>
    private static long BytesOfPages(Keyspace keys, PageRange pages, bool isExact)
    {
        long step = isExact ? 1 : Math.Max(1, pages.Count / SampledPages), bytes = 0;
        for (long i = 0; i < pages.Count; i += step)
            if (keys.Find(pages.KeyAt(i).Span) is { Exists: true } page) bytes += EntryBytes + PageKey.Bytes + page.Length;
        // The first page may be the base of a string, which is no sample of the others.
        return bytes * step - (step - 1) * keys.Find(pages.KeyAt(0).Span).Length;
    }
}
