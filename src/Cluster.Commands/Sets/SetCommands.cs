using Cluster.Commands.Collections;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;
using static Cluster.Commands.Sets.SetOperation;

namespace Cluster.Commands.Sets;

/// <summary>A set is the table of its collection: members with empty values.</summary>
internal static class SetCommands
{
    public static readonly DataCommand[] All =
    [
        new("sadd", -3, FastWrite | Combinable, OneKey, "key member [member ...]", "Adds members to a set.", Add),
        new("srem", -3, FastWrite | Removes, OneKey, "key member [member ...]", "Removes members from a set.", Remove),
        new("smove", 4, FastWrite | Moves, TwoKeys, "source destination member", "Moves a member to another set.", Move),
        new("spop", -2, FastWrite | Removes, OneKey, "key [count]", "Removes random members and returns them.", Pop),
        new("scard", 2, FastRead | Direct, OneKey, "key", "Counts the members of a set.", Count),
        new("sismember", 3, FastRead | Direct, OneKey, "key member", "Tells whether a set has a member.", Contains),
        new("smismember", -3, FastRead | Direct, OneKey, "key member [member ...]", "Tells for each member whether a set has it.",
            ContainsEach),
        new("smembers", 2, ReadOnly | Direct, OneKey, "key", "Returns all members of a set.", Members),
        new("srandmember", -2, ReadOnly, OneKey, "key [count]", "Returns random members of a set.",
            (ref call) => RandomEntries.Reply(ref call, KeyType.Set)),
        new("sscan", -3, ReadOnly, OneKey, TableScan.Syntax, "Iterates over the members of a set.",
            (ref call) => TableScan.Reply(ref call, KeyType.Set)),
        new("sunion", -2, ReadOnly, AllKeys, "key [key ...]", "Returns the union of sets.", (ref call) => Combine(ref call, Union)),
        new("sinter", -2, ReadOnly, AllKeys, "key [key ...]", "Returns the intersection of sets.",
            (ref call) => Combine(ref call, Intersection)),
        new("sdiff", -2, ReadOnly, AllKeys, "key [key ...]", "Returns the members that only the first set has.",
            (ref call) => Combine(ref call, Difference)),
        new("sunionstore", -3, Write, AllKeys, "destination key [key ...]", "Stores the union of sets.",
            (ref call) => Store(ref call, Union, "sunionstore"u8)),
        new("sinterstore", -3, Write, AllKeys, "destination key [key ...]", "Stores the intersection of sets.",
            (ref call) => Store(ref call, Intersection, "sinterstore"u8)),
        new("sdiffstore", -3, Write, AllKeys, "destination key [key ...]", "Stores the members that only the first set has.",
            (ref call) => Store(ref call, Difference, "sdiffstore"u8)),
        new("sintercard", -3, ReadOnly, Counted(1), "numkeys key [key ...] [LIMIT limit]", "Counts the intersection of sets.", CountCommon),
    ];

    private static void Add(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Set, out var set)) return;
        long added = 0;
        for (int i = 2; i < call.Count; i++)
            if (set.Table.Add(call[i], default)) added++;
        if (added > 0) call.Keys.Notify(KeyEvent.Set, "sadd"u8, call[1]);
        call.Reply.Integer(added);
    }

    private static void Remove(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Set, out var set)) return;
        long removed = 0;
        for (int i = 2; i < call.Count; i++) removed += set.Table.Remove(call[i]) ? 1 : 0;
        if (removed > 0) call.Keys.Notify(KeyEvent.Set, "srem"u8, call[1]);
        call.Reply.Integer(removed);
    }

    private static void Move(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Set, out var source)) return;
        var destination = source;
        if (source.Existed && !call.TryOpen(2, KeyType.Set, out destination)) return;
        bool isMember = source.Table.Contains(call[3]);
        call.Reply.Integer(isMember ? 1 : 0);
        if (!isMember || source == destination) return;

        call.Keys.Notify(KeyEvent.Set, "srem"u8, call[1]);
        // Deleting the source now puts its notification before the destination's.
        if (source.Table.Count == 1) DeleteSource(ref call);
        else source.Table.Remove(call[3]);
        if (destination.Table.Add(call[3], default)) call.Keys.Notify(KeyEvent.Set, "sadd"u8, call[2]);
    }

    private static void Pop(ref CommandCall call)
    {
        if (call.Count > 3)
        {
            call.FailSyntax();
            return;
        }

        long count = 1;
        bool hasCount = call.Count == 3;
        if ((hasCount && !CountArguments.TryPopCount(ref call, 2, out count)) || !call.TryOpen(1, KeyType.Set, out var set)) return;
        count = Math.Min(count, set.Table.Count);
        if (count > 0) call.Keys.Notify(KeyEvent.Set, "spop"u8, call[1]);
        if (hasCount && count > 0 && count == set.Table.Count)
        {
            ReplyMembers(ref call, set);
            DeleteSource(ref call);
            return;
        }

        if (hasCount) call.Reply.SetHeader(count);
        else if (count == 0) call.Reply.Nil();
        for (var member = call.Keys.RentBuffer(); count > 0; count--)
        {
            call.Reply.Bulk(member.Assign(set.Table.PickRandom().Key));
            set.Table.Remove(member.Span);
        }
    }

    private static void DeleteSource(ref CommandCall call)
    {
        call.Keys.Delete(call[1]);
        call.Keys.Notify(KeyEvent.Generic, "del"u8, call[1]);
    }

    private static void Count(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Set, out var set)) call.Reply.Integer(set.Table.Count);
    }

    private static void Contains(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Set, out var set)) call.Reply.Integer(set.Table.Contains(call[2]) ? 1 : 0);
    }

    private static void ContainsEach(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Set, out var set)) return;
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 2; i < call.Count; i++) call.Reply.Integer(set.Table.Contains(call[i]) ? 1 : 0);
    }

    private static void Members(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Set, out var set)) ReplyMembers(ref call, set);
    }

    private static void ReplyMembers(ref CommandCall call, Collection set)
    {
        ReplyBuffer.Admit(set.Table.BytesMin);
        call.Reply.SetHeader(set.Table.Count);
        if (IntegerSet.TrySort(call.Keys, set, out var integers))
        {
            foreach (long integer in integers) call.Reply.Bulk(integer);
            return;
        }

        foreach (var entry in set.Table) call.Reply.Bulk(entry.Key);
    }

    private static void Combine(ref CommandCall call, SetOperation operation)
    {
        var combination = new Combination(call.Keys, operation, KeyType.Set, call.Count - 1);
        if (combination.TryOpen(ref call, 1)) ReplyMembers(ref call, combination.Evaluate());
    }

    private static void Store(ref CommandCall call, SetOperation operation, scoped ReadOnlySpan<byte> eventName)
    {
        var combination = new Combination(call.Keys, operation, KeyType.Set, call.Count - 2);
        if (!combination.TryOpen(ref call, 2)) return;
        combination.AdmitStore();
        var result = combination.Evaluate();
        call.Keys.Store(call[1], result);
        if (!result.IsEmpty) call.Keys.Notify(KeyEvent.Set, eventName, call[1]);
        call.Reply.Integer(result.Table.Count);
    }

    private static void CountCommon(ref CommandCall call)
    {
        if (!CountArguments.TryKeyCount(ref call, 1, out long keys)) return;
        if (keys > call.Count - 2)
        {
            call.Fail("ERR Number of keys can't be greater than number of args"u8);
            return;
        }

        if (!CountArguments.TryLimit(ref call, 2 + (int)keys, out long limit)) return;
        var combination = new Combination(call.Keys, Intersection, KeyType.Set, (int)keys);
        if (combination.TryOpen(ref call, 2)) call.Reply.Integer(combination.CountCommon(limit));
    }
}
