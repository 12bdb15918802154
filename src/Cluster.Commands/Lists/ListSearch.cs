using Cluster.Commands.Collections;

namespace Cluster.Commands.Lists;

/// <summary>The commands that look for an element in a list.</summary>
internal static class ListSearch
{
    public static void Insert(ref CommandCall call)
    {
        bool isAfter = call.Is(2, "AFTER"u8);
        if (!(isAfter || call.Is(2, "BEFORE"u8) || call.FailSyntax()) || !call.TryOpen(1, KeyType.List, out var list)) return;
        long pivot = Find(list.Tree, 0, backwards: false, call[3]);
        if (pivot < 0)
        {
            call.Reply.Integer(list.Existed ? -1 : 0);
            return;
        }

        list.Tree.InsertAt(isAfter ? pivot + 1 : pivot, call[4]);
        call.Keys.Notify(KeyEvent.List, "linsert"u8, call[1]);
        call.Reply.Integer(list.Tree.Count);
    }

    public static void Remove(ref CommandCall call)
    {
        if (!call.TryInteger(2, out long count) || !call.TryOpen(1, KeyType.List, out var list)) return;
        bool backwards = count < 0;
        long most = count is 0 or long.MinValue ? long.MaxValue : Math.Abs(count), removed = 0;
        long rank = backwards ? list.Tree.Count - 1 : 0;
        for (; removed < most && (rank = Find(list.Tree, rank, backwards, call[3])) >= 0; removed++)
        {
            if (removed == 0) list.Notes.BeginRemovingByValue(most == long.MaxValue ? 0 : count, call[3]);
            list.Tree.RemoveRange(rank, 1);
            if (backwards) rank--;
        }

        list.Notes.EndRemovingByValue();
        if (removed > 0) call.Keys.Notify(KeyEvent.List, "lrem"u8, call[1]);
        call.Reply.Integer(removed);
    }

    public static void Position(ref CommandCall call)
    {
        if (!TryParsePosition(ref call, out long rank, out long count, out long length)) return;
        if (!call.TryOpen(1, KeyType.List, out var list)) return;
        bool isArray = count >= 0, backwards = rank < 0;
        long skipped = Math.Abs(rank) - 1, found = 0;
        ushort checksum = ElementChecksum.Of(call[2]);
        int mark = call.BeginArray();
        var entries = list.Tree.Read(backwards ? list.Tree.Count - 1 : 0, length == 0 ? long.MaxValue : length, backwards);
        while (entries.MoveNext())
        {
            if (!ElementChecksum.Holds(entries.Current, call[2], checksum) || skipped-- > 0) continue;
            call.Reply.Integer(entries.Rank);
            if (++found == count || !isArray) break;
        }

        if (isArray) call.EndArray(mark, found);
        else if (found == 0) call.Reply.Nil();
    }

    /// <summary>The rank of the first occurrence from that rank on, or -1.</summary>
    private static long Find(Tree list, long from, bool backwards, scoped ReadOnlySpan<byte> element)
    {
        ushort checksum = ElementChecksum.Of(element);
        for (var entries = list.Read(from, backwards: backwards); entries.MoveNext();)
            if (ElementChecksum.Holds(entries.Current, element, checksum)) return entries.Rank;
        return -1;
    }

    /// <param name="count">-1 without the option.</param>
    private static bool TryParsePosition(ref CommandCall call, out long rank, out long count, out long length)
    {
        (rank, count, length) = (1, -1, 0);
        for (int i = 3; i < call.Count; i += 2)
        {
            bool isValid = i + 1 == call.Count ? call.FailSyntax()
                : call.Is(i, "RANK"u8) ? TryParseRank(ref call, i + 1, out rank)
                : call.Is(i, "COUNT"u8) ? ListCommands.TryAtLeast(ref call, i + 1, 0, out count, "ERR COUNT can't be negative"u8)
                : call.Is(i, "MAXLEN"u8) ? ListCommands.TryAtLeast(ref call, i + 1, 0, out length, "ERR MAXLEN can't be negative"u8)
                : call.FailSyntax();
            if (!isValid) return false;
        }

        return true;
    }

    private static bool TryParseRank(ref CommandCall call, int index, out long rank) => call.TryInteger(index, out rank) && rank switch
    {
        long.MinValue => call.Fail("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"u8),
        0 => call.Fail("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "u8
            + "or use negative to start from the end of the list"u8),
        _ => true,
    };
}
