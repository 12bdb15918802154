using Cluster.Commands.Collections;

namespace Cluster.Commands.Lists;

/// <summary>The commands that push and pop at the ends of lists.</summary>
internal static class ListEnds
{
    private enum End { Left, Right }

    public static void PushLeft(ref CommandCall call) => Push(ref call, End.Left, mayCreate: true);

    public static void PushRight(ref CommandCall call) => Push(ref call, End.Right, mayCreate: true);

    public static void PushLeftIfExists(ref CommandCall call) => Push(ref call, End.Left, mayCreate: false);

    public static void PushRightIfExists(ref CommandCall call) => Push(ref call, End.Right, mayCreate: false);

    public static void PopLeft(ref CommandCall call) => Pop(ref call, End.Left);

    public static void PopRight(ref CommandCall call) => Pop(ref call, End.Right);

    public static void PopLeftOrWait(ref CommandCall call) => PopOrWait(ref call, End.Left);

    public static void PopRightOrWait(ref CommandCall call) => PopOrWait(ref call, End.Right);

    public static void PopMany(ref CommandCall call)
    {
        if (TryParseMany(ref call, 1, out int keys, out var end, out long count)) PopFirst(ref call, 2, keys, end, count, waits: false);
    }

    public static void PopManyOrWait(ref CommandCall call)
    {
        if (TryParseMany(ref call, 2, out int keys, out var end, out long count) && call.TryTimeoutSeconds(1))
            PopFirst(ref call, 3, keys, end, count, waits: true);
    }

    public static void Move(ref CommandCall call)
    {
        if (TryEnd(ref call, 3, out var from) && TryEnd(ref call, 4, out var to)) Move(ref call, from, to, waits: false);
    }

    public static void MoveOrWait(ref CommandCall call)
    {
        if (TryEnd(ref call, 3, out var from) && TryEnd(ref call, 4, out var to) && call.TryTimeoutSeconds(5))
            Move(ref call, from, to, waits: true);
    }

    public static void Rotate(ref CommandCall call) => Move(ref call, End.Right, End.Left, waits: false);

    public static void RotateOrWait(ref CommandCall call)
    {
        if (call.TryTimeoutSeconds(3)) Move(ref call, End.Right, End.Left, waits: true);
    }

    private static void Push(ref CommandCall call, End end, bool mayCreate)
    {
        if (!call.TryOpen(1, KeyType.List, out var list)) return;
        if (mayCreate || list.Existed)
        {
            for (int i = 2; i < call.Count; i++) Add(list.Tree, end, call[i]);
            NotifyPush(ref call, 1, end);
        }

        call.Reply.Integer(list.Tree.Count);
    }

    private static void Pop(ref CommandCall call, End end)
    {
        long count = 1;
        bool hasCount = call.Count == 3;
        if (call.Count > 3 && !call.FailArity()) return;
        if (hasCount && !ListCommands.TryAtLeast(ref call, 2, 0, out count, "ERR value is out of range, must be positive"u8)) return;
        if (!call.TryOpen(1, KeyType.List, out var list)) return;
        if (list.Existed) Take(ref call, 1, list.Tree, end, count, asArray: hasCount);
        else if (hasCount) call.Reply.NilArray();
        else call.Reply.Nil();
    }

    private static void PopOrWait(ref CommandCall call, End end)
    {
        if (call.TryTimeoutSeconds(call.Count - 1)) PopFirst(ref call, 1, call.Count - 2, end, count: null, waits: true);
    }

    /// <param name="count">Null for one element that is not put into an array.</param>
    private static void PopFirst(ref CommandCall call, int firstKey, int keys, End end, long? count, bool waits)
    {
        for (int key = firstKey; key < firstKey + keys; key++)
        {
            if (!call.Keys.Find(call[key]).Exists) continue;
            if (!call.TryOpen(key, KeyType.List, out var list)) return;
            if (!call.MayPop(key, KeyType.List, spare: list.Tree.Count - (count ?? 1)))
            {
                if (call.MaySkip(key, KeyType.List, list.Tree.Count)) continue;
                break;
            }

            call.Reply.ArrayHeader(2);
            call.Reply.Bulk(call[key]);
            Take(ref call, key, list.Tree, end, count ?? 1, asArray: count is not null);
            return;
        }

        if (waits) call.WaitToPop(KeyType.List, firstKey, keys, count ?? 1);
        else call.Reply.NilArray();
    }

    private static void Move(ref CommandCall call, End from, End to, bool waits)
    {
        if (!call.TryOpen(1, KeyType.List, out var source)) return;
        if (!source.Existed || !call.MayPop(1, KeyType.List, spare: source.Tree.Count - 1))
        {
            if (waits) call.WaitToPop(KeyType.List, firstKey: 1, keys: 1, isNilBulk: true);
            else call.Reply.Nil();
            return;
        }

        if (!call.TryOpen(2, KeyType.List, out var destination)) return;
        long rank = from == End.Left ? 0 : source.Tree.Count - 1;
        var element = call.Keys.RentBuffer().Assign(source.Tree.At(rank).Value);
        source.Tree.RemoveRange(rank, 1);
        Add(destination.Tree, to, element);
        NotifyPush(ref call, 2, to);
        NotifyPop(ref call, 1, from);
        call.Reply.Bulk(element);
    }

    private static void Add(Tree list, End end, scoped ReadOnlySpan<byte> element) =>
        list.InsertAt(end == End.Left ? 0 : list.Count, element);

    /// <summary>Removes up to that many elements and writes them as the reply.</summary>
    private static void Take(ref CommandCall call, int key, Tree list, End end, long count, bool asArray)
    {
        count = Math.Min(count, list.Count);
        if (asArray) call.Reply.ArrayHeader(count);
        if (count == 0) return;
        foreach (var entry in list.Read(end == End.Left ? 0 : list.Count - 1, count, backwards: end == End.Right))
            call.Reply.Bulk(entry.Value);
        list.RemoveRange(end == End.Left ? 0 : list.Count - count, count);
        NotifyPop(ref call, key, end);
    }

    private static void NotifyPush(ref CommandCall call, int key, End end) =>
        call.Keys.Notify(KeyEvent.List, end == End.Left ? "lpush"u8 : "rpush"u8, call[key]);

    private static void NotifyPop(ref CommandCall call, int key, End end) =>
        call.Keys.Notify(KeyEvent.List, end == End.Left ? "lpop"u8 : "rpop"u8, call[key]);

    private static bool TryEnd(ref CommandCall call, int index, out End end)
    {
        end = call.Is(index, "LEFT"u8) ? End.Left : End.Right;
        return end == End.Left || call.Is(index, "RIGHT"u8) || call.FailSyntax();
    }

    /// <summary>Parses `numkeys key [key ...] LEFT|RIGHT [COUNT count]` from that argument on.</summary>
    private static bool TryParseMany(ref CommandCall call, int at, out int keys, out End end, out long count)
    {
        (keys, end, count) = (0, End.Left, 1);
        if (!ListCommands.TryAtLeast(ref call, at, 1, out long number, "ERR numkeys should be greater than 0"u8)) return false;
        if (number >= call.Count - at - 1) return call.FailSyntax();
        keys = (int)number;
        at += keys + 1;
        if (!TryEnd(ref call, at++, out end)) return false;
        if (at + 1 < call.Count && call.Is(at, "COUNT"u8))
        {
            if (!ListCommands.TryAtLeast(ref call, at + 1, 1, out count, "ERR count should be greater than 0"u8)) return false;
            at += 2;
        }

        return at == call.Count || call.FailSyntax();
    }
}
