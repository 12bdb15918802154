using System.Buffers.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Sets;

/// <summary>HSCAN, SSCAN and ZSCAN. As in Redis, a small collection comes in one reply, and in its own order.</summary>
internal struct TableScan
{
    public const string Syntax = "key cursor [MATCH pattern] [COUNT count]";

    /// <summary>A match that needs more is refused, because it cannot be interrupted.</summary>
    private const long MatchStepsMax = 32 << 20;

    private readonly KeyType _type;
    private long _count = 10;
    private int _patternAt;
    private long _written;
    private bool _hasValues;

    private TableScan(KeyType type) => (_type, _hasValues) = (type, type != KeyType.Set);

    public static void Reply(ref CommandCall call, KeyType type)
    {
        if (!TryParseCursor(call[2], out ulong cursor))
        {
            call.Fail("ERR invalid cursor"u8);
            return;
        }

        if (!call.TryOpen(1, type, out var collection)) return;
        var scan = new TableScan(type);
        if (collection.Existed && !scan.TryParseOptions(ref call)) return;

        // The cursor precedes the entries in the reply, but is known only after them.
        var entries = collection.Table.Scan(cursor, scan._count);
        bool isIntegerSet = IntegerSet.TrySort(call.Keys, collection, out var integers);
        call.Reply.ArrayHeader(2);
        call.Reply.Bulk(isIntegerSet ? 0 : EndOf(entries));

        int mark = call.BeginArray();
        if (isIntegerSet) scan.Write(ref call, integers);
        else if (type == KeyType.SortedSet && collection.Table.IsInline) scan.Write(ref call, new SortedSet(call.Keys, collection));
        else scan.Write(ref call, entries);
        call.EndArray(mark, scan._written);
    }

    /// <summary>Like C's strtoul, it takes no digits as 0 and lets a negative number wrap around.</summary>
    private static bool TryParseCursor(ReadOnlySpan<byte> text, out ulong cursor)
    {
        cursor = 0;
        if (text.IsEmpty) return true;
        var digits = text[0] == '-' ? text[1..] : text;
        if (!Utf8Parser.TryParse(digits, out cursor, out int used) || used < digits.Length) return false;
        if (text[0] == '-') cursor = 0 - cursor;
        return true;
    }

    private static long EndOf(HashTable.Enumerator entries)
    {
        while (entries.MoveNext()) continue;
        return (long)entries.Cursor;
    }

    private bool TryParseOptions(ref CommandCall call)
    {
        for (int i = 3; i < call.Count; i++)
        {
            if (_type != KeyType.Set && call.Is(i, _type == KeyType.Hash ? "NOVALUES"u8 : "NOSCORES"u8)) _hasValues = false;
            else if (call.Is(i, "NOVALUES"u8)) return call.Fail("ERR NOVALUES option can only be used in HSCAN"u8);
            else if (call.Is(i, "NOSCORES"u8)) return call.Fail("ERR NOSCORES option can only be used in ZSCAN"u8);
            else if (i + 1 == call.Count) return call.FailSyntax();
            else if (call.Is(i, "MATCH"u8)) _patternAt = call[++i] is [(byte)'*'] ? 0 : i;
            else if (!call.Is(i, "COUNT"u8)) return call.FailSyntax();
            else if (!call.TryInteger(++i, out _count)) return false;
            else if (_count < 1) return call.FailSyntax();
        }

        return true;
    }

    private void Write(ref CommandCall call, scoped HashTable.Enumerator entries)
    {
        while (entries.MoveNext())
        {
            var entry = entries.Current;
            if (!WriteIfMatching(ref call, entry.Key)) continue;
            if (_type == KeyType.Hash) call.Reply.Bulk(entry.Value);
            else WriteScore(ref call, SortedSet.ScoreOf(entry));
        }
    }

    private void Write(ref CommandCall call, SortedSet set)
    {
        foreach (var element in set)
            if (WriteIfMatching(ref call, element.Member)) WriteScore(ref call, element.Score);
    }

    private void Write(ref CommandCall call, scoped ReadOnlySpan<long> integers)
    {
        Span<byte> text = stackalloc byte[StrictInteger.LengthMax];
        foreach (long integer in integers) WriteIfMatching(ref call, text[..StrictInteger.Format(integer, text)]);
    }

    /// <summary>A bulk also in RESP3.</summary>
    private static void WriteScore(ref CommandCall call, double score)
    {
        Span<byte> text = stackalloc byte[DoubleText.LengthMax];
        call.Reply.Bulk(text[..DoubleText.Format(score, text)]);
    }

    /// <summary>Returns true if the value or score must follow.</summary>
    private bool WriteIfMatching(ref CommandCall call, scoped ReadOnlySpan<byte> name)
    {
        if (_patternAt > 0)
        {
            long steps = MatchStepsMax;
            bool matches = GlobPattern.Matches(call[_patternAt], name, ref steps);
            if (steps < 0) throw new CommandLimitException("ERR the pattern takes too long to match");
            call.Keys.Spend((MatchStepsMax - steps) / 32);
            if (!matches) return false;
        }

        call.Reply.Bulk(name);
        _written += _hasValues ? 2 : 1;
        return _hasValues;
    }
}
