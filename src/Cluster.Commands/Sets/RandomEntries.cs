using Cluster.Commands.Collections;
using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Sets;

/// <summary>HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. Entries are distinct, unless the count is negative.</summary>
internal static class RandomEntries
{
    /// <summary>The reply for an empty member.</summary>
    private const int EntryBytesMin = 6;

    public static void Reply(ref CommandCall call, KeyType type)
    {
        long count = 1;
        if ((call.Count > 2 && !TryParseCount(ref call, type, out count)) || !call.TryOpen(1, type, out var collection)) return;
        var table = collection.Table;
        if (call.Count == 2)
        {
            if (table.Count == 0) call.Reply.Nil();
            else call.Reply.Bulk(table.PickRandom().Key);
            return;
        }

        long wanted = count < 0 && table.Count > 0 ? -count : Math.Clamp(count, 0, table.Count);
        if (wanted > ReplyBuffer.ReadBytesMax / EntryBytesMin) throw ReplyBuffer.TooLarge("128 MiB");
        call.Reply.ArrayHeader(HasValues(call) && call.Reply.Protocol == 2 ? 2 * wanted : wanted);
        if (count < 0 || wanted <= 1) WriteAny(ref call, collection, wanted);
        else if (table.IsInline || wanted > table.Count / 8) WriteInOnePass(ref call, collection, wanted);
        else WriteFew(ref call, collection, wanted);
    }

    private static bool HasValues(in CommandCall call) => call.Count == 4;

    private static bool TryParseCount(ref CommandCall call, KeyType type, out long count)
    {
        count = 0;
        if (type == KeyType.Set && call.Count > 3) return call.FailSyntax();
        if (!call.TryInteger(2, out count)) return false;
        if (count == long.MinValue) return call.Fail($"ERR value is out of range, value must between {-long.MaxValue} and {long.MaxValue}");
        if (call.Count == 3) return true;
        if (call.Count > 4 || !call.Is(3, type == KeyType.Hash ? "WITHVALUES"u8 : "WITHSCORES"u8)) return call.FailSyntax();
        return Math.Abs(count) <= long.MaxValue / 2 || call.Fail("ERR value is out of range"u8);
    }

    private static void WriteAny(ref CommandCall call, Collection collection, long wanted)
    {
        for (; wanted > 0; wanted--) Write(ref call, collection.Type, collection.Table.PickRandom());
    }

    /// <summary>Selection sampling: each entry is taken with the chance of those wanted among those left.</summary>
    private static void WriteInOnePass(ref CommandCall call, Collection collection, long wanted)
    {
        long left = collection.Table.Count;
        foreach (var entry in collection.Table)
        {
            if (call.Keys.Random.NextInt64(left--) >= wanted) continue;
            Write(ref call, collection.Type, entry);
            if (--wanted == 0) return;
        }
    }

    private static void WriteFew(ref CommandCall call, Collection collection, long wanted)
    {
        var taken = call.Keys.Create(KeyType.Set).Table;
        while (taken.Count < wanted)
        {
            var entry = collection.Table.PickRandom();
            if (taken.Add(entry.Key, default)) Write(ref call, collection.Type, entry);
        }
    }

    private static void Write(ref CommandCall call, KeyType type, scoped Entry entry)
    {
        if (HasValues(call) && call.Reply.Protocol == 3) call.Reply.ArrayHeader(2);
        call.Reply.Bulk(entry.Key);
        if (!HasValues(call)) return;
        if (type == KeyType.Hash) call.Reply.Bulk(entry.Value);
        else call.Reply.Double(SortedSet.ScoreOf(entry));
    }
}
