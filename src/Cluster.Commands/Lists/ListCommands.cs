using Cluster.Commands.Collections;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Lists;

/// <summary>A list is the first tree of its collection, used by rank. Its left end has the rank 0.</summary>
internal static class ListCommands
{
    private const string Elements = "key element [element ...]";
    private const string Moving = "source destination <LEFT | RIGHT> <LEFT | RIGHT>";
    private const string FromMany = "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]";
    private const CommandTraits Waits = Write | Blocking;

    private static readonly KeyPositions BeforeTimeout = new(1, -2);

    public static readonly DataCommand[] All =
    [
        new("lpush", -3, FastWrite | Combinable, OneKey, Elements, "Adds elements at the left end of a list.", ListEnds.PushLeft),
        new("rpush", -3, FastWrite | Combinable, OneKey, Elements, "Adds elements at the right end of a list.", ListEnds.PushRight),
        new("lpushx", -3, FastWrite | Combinable, OneKey, Elements, "Like LPUSH, but only if the list exists.", ListEnds.PushLeftIfExists),
        new("rpushx", -3, FastWrite | Combinable, OneKey, Elements, "Like RPUSH, but only if the list exists.", ListEnds.PushRightIfExists),
        new("lpop", -2, FastWrite | Removes, OneKey, "key [count]", "Takes elements from the left end of a list.", ListEnds.PopLeft),
        new("rpop", -2, FastWrite | Removes, OneKey, "key [count]", "Takes elements from the right end of a list.", ListEnds.PopRight),
        new("lmpop", -4, Write | Removes, Counted(1), FromMany, "Takes elements from the first list that exists.", ListEnds.PopMany),
        new("lmove", 5, Write | Moves, TwoKeys, Moving, "Moves an element from an end of one list to an end of another.", ListEnds.Move),
        new("rpoplpush", 3, Write | Moves, TwoKeys, "source destination", "The same as LMOVE with RIGHT LEFT.", ListEnds.Rotate),
        new("blpop", -3, Waits | Removes, BeforeTimeout, "key [key ...] timeout",
            "Like LPOP on the first list that exists, but waits for one.", ListEnds.PopLeftOrWait),
        new("brpop", -3, Waits | Removes, BeforeTimeout, "key [key ...] timeout",
            "Like RPOP on the first list that exists, but waits for one.", ListEnds.PopRightOrWait),
        new("blmpop", -5, Waits | Removes, Counted(2), "timeout " + FromMany, "Like LMPOP, but waits for an element.",
            ListEnds.PopManyOrWait),
        new("blmove", 6, Waits | Moves, TwoKeys, Moving + " timeout", "Like LMOVE, but waits for an element.", ListEnds.MoveOrWait),
        new("brpoplpush", 4, Waits | Moves, TwoKeys, "source destination timeout", "The same as BLMOVE with RIGHT LEFT.",
            ListEnds.RotateOrWait),
        new("llen", 2, FastRead, OneKey, "key", "Counts the elements of a list.", Length),
        new("lindex", 3, ReadOnly, OneKey, "key index", "Returns the element at an index.", Index),
        new("lrange", 4, ReadOnly, OneKey, "key start stop", "Returns a range of a list.", Range),
        new("lset", 4, Write, OneKey, "key index element", "Replaces the element at an index.", Set),
        new("ltrim", 4, Write | Removes, OneKey, "key start stop", "Removes the elements outside a range.", Trim),
        new("linsert", 5, Write, OneKey, "key <BEFORE | AFTER> pivot element", "Adds an element next to another.", ListSearch.Insert),
        new("lrem", 4, Write | Removes, OneKey, "key count element", "Removes occurrences of an element.", ListSearch.Remove),
        new("lpos", -3, ReadOnly, OneKey, "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", "Returns the indexes of an element.",
            ListSearch.Position),
    ];

    /// <summary>LTRIM copies what it keeps if it removes at least this many elements, and far more than it keeps.</summary>
    private const long RemovedForCopyMin = 4096;

    /// <summary>Parses an integer of at least <paramref name="min"/>. Any other argument gets the error.</summary>
    public static bool TryAtLeast(ref CommandCall call, int index, long min, out long value, scoped ReadOnlySpan<byte> error) =>
        call.TryInteger(index, out value, error) && (value >= min || call.Fail(error));

    private static void Length(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.List, out var list)) call.Reply.Integer(list.Tree.Count);
    }

    private static void Index(ref CommandCall call)
    {
        long index = 0;
        if (!call.TryOpen(1, KeyType.List, out var list) || (list.Existed && !call.TryInteger(2, out index))) return;
        if (TryRank(list.Tree, ref index)) call.Reply.Bulk(list.Tree.At(index).Value);
        else call.Reply.Nil();
    }

    private static void Set(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.List, out var list)) return;
        if (!(list.Existed || call.Fail("ERR no such key"u8)) || !call.TryInteger(2, out long index)) return;
        if (!TryRank(list.Tree, ref index))
        {
            call.Fail("ERR index out of range"u8);
            return;
        }

        list.Tree.SetAt(index, call[3]);
        call.Keys.Notify(KeyEvent.List, "lset"u8, call[1]);
        call.Reply.Ok();
    }

    private static void Range(ref CommandCall call)
    {
        if (!TryOpenRange(ref call, out var list, out long first, out long count)) return;
        call.Reply.ArrayHeader(count);
        foreach (var entry in list.Tree.Read(first, count)) call.Reply.Bulk(entry.Value);
    }

    private static void Trim(ref CommandCall call)
    {
        if (!TryOpenRange(ref call, out var list, out long first, out long count)) return;
        call.Reply.Ok();
        if (!list.Existed) return;
        call.Keys.Notify(KeyEvent.List, "ltrim"u8, call[1]);
        var tree = list.Tree;
        long removed = tree.Count - count;
        if (removed < RemovedForCopyMin || removed < 16 * count || (list.Trash.Takes(removed) && !IsSmall(tree, first, count)))
        {
            tree.RemoveRange(first + count, removed - first);
            tree.RemoveRange(0, first);
            return;
        }

        // The old pages are deleted in the background, so the record does not grow with what is removed.
        var kept = call.Keys.Create(KeyType.List);
        foreach (var entry in tree.Read(first, count)) kept.Tree.InsertAt(kept.Tree.Count, entry.Value);
        call.Keys.Store(call[1], kept, list.ExpiresAt);
    }

    /// <summary>Whether a copy of the range is cheaper than leaving the rest to the trash, which reads what it frees.</summary>
    private static bool IsSmall(Tree list, long first, long count)
    {
        if (count > RemovedForCopyMin) return false;
        long bytes = 0;
        foreach (var entry in list.Read(first, count)) bytes += entry.ValueLength;
        return bytes <= 64 << 10;
    }

    /// <summary>A negative index counts from the right end. Returns false if the list has no such element.</summary>
    private static bool TryRank(Tree list, ref long index)
    {
        if (index < 0) index += list.Count;
        return index >= 0 && index < list.Count;
    }

    /// <summary>For `key start stop`. The range is cut to the list.</summary>
    private static bool TryOpenRange(ref CommandCall call, out Collection list, out long first, out long count)
    {
        (list, count) = (null!, 0);
        if (!call.TryInteger(2, out first) || !call.TryInteger(3, out long last) || !call.TryOpen(1, KeyType.List, out list)) return false;
        long length = list.Tree.Count;
        first = Math.Clamp(first < 0 ? first + length : first, 0, length);
        last = Math.Clamp(last < 0 ? last + length : last, -1, length - 1);
        count = Math.Max(0, last - first + 1);
        return true;
    }
}
