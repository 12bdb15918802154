using Cluster.Commands.Collections;
using Cluster.Commands.Sets;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Hashes;

/// <summary>A hash is the table of its collection: fields to values.</summary>
internal static class HashCommands
{
    public static readonly DataCommand[] All =
    [
        new("hset", -4, FastWrite | Combinable, OneKey, "key field value [field value ...]", "Sets fields of a hash.", Set),
        new("hmset", -4, FastWrite | Combinable, OneKey, "key field value [field value ...]", "Like HSET, but replies OK.", SetMany),
        new("hsetnx", 4, FastWrite | Combinable, OneKey, "key field value", "Sets a field unless it exists.", SetIfAbsent),
        new("hget", 3, FastRead | Direct, OneKey, "key field", "Returns the value of a field.", Get),
        new("hmget", -3, FastRead | Direct, OneKey, "key field [field ...]", "Returns the values of fields.", GetMany),
        new("hexists", 3, FastRead | Direct, OneKey, "key field", "Tells whether a field exists.", Exists),
        new("hstrlen", 3, FastRead | Direct, OneKey, "key field", "Returns the length of a field's value.", ValueLength),
        new("hdel", -3, FastWrite | Removes, OneKey, "key field [field ...]", "Deletes fields of a hash.", Delete),
        new("hincrby", 4, FastWrite | Combinable, OneKey, "key field increment", "Adds an integer to a field.", Increment),
        new("hincrbyfloat", 4, FastWrite, OneKey, "key field increment", "Adds a decimal number to a field.", IncrementFloat),
        new("hlen", 2, FastRead | Direct, OneKey, "key", "Counts the fields of a hash.", Length),
        new("hgetall", 2, ReadOnly | Direct, OneKey, "key", "Returns all fields and values of a hash.", GetAll),
        new("hkeys", 2, ReadOnly | Direct, OneKey, "key", "Returns all fields of a hash.", Fields),
        new("hvals", 2, ReadOnly | Direct, OneKey, "key", "Returns all values of a hash.", Values),
        new("hrandfield", -2, ReadOnly, OneKey, "key [count [WITHVALUES]]", "Returns random fields of a hash.",
            (ref call) => RandomEntries.Reply(ref call, KeyType.Hash)),
        new("hscan", -3, ReadOnly, OneKey, TableScan.Syntax + " [NOVALUES]", "Iterates over the fields and values of a hash.",
            (ref call) => TableScan.Reply(ref call, KeyType.Hash)),
    ];

    private static void Set(ref CommandCall call)
    {
        if (TrySet(ref call, out long added)) call.Reply.Integer(added);
    }

    private static void SetMany(ref CommandCall call)
    {
        if (TrySet(ref call, out _)) call.Reply.Ok();
    }

    private static bool TrySet(ref CommandCall call, out long added)
    {
        added = 0;
        if (call.Count % 2 != 0) return call.FailArity();
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return false;
        for (int i = 2; i < call.Count; i += 2)
        {
            if (hash.Table.Set(call[i], call[i + 1])) added++;
            else hash.Expiries.Set(call[i], at: 0);
        }

        call.Keys.Notify(KeyEvent.Hash, "hset"u8, call[1]);
        return true;
    }

    private static void SetIfAbsent(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        bool isAdded = hash.Table.Add(call[2], call[3]);
        if (isAdded) call.Keys.Notify(KeyEvent.Hash, "hset"u8, call[1]);
        call.Reply.Integer(isAdded ? 1 : 0);
    }

    private static void Get(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Hash, out var hash)) ReplyValue(ref call, hash, 2);
    }

    private static void GetMany(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 2; i < call.Count; i++) ReplyValue(ref call, hash, i);
    }

    /// <summary>Returns false if there is no such field.</summary>
    public static bool ReplyValue(ref CommandCall call, Collection hash, int field)
    {
        bool found = hash.Table.TryFind(call[field], out var entry);
        if (found) call.Reply.Bulk(entry.Value);
        else call.Reply.Nil();
        return found;
    }

    private static void Exists(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Hash, out var hash)) call.Reply.Integer(hash.Table.Contains(call[2]) ? 1 : 0);
    }

    private static void ValueLength(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        call.Reply.Integer(hash.Table.TryFind(call[2], out var entry) ? entry.ValueLength : 0);
    }

    private static void Delete(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        long removed = 0;
        for (int i = 2; i < call.Count; i++) removed += hash.Table.Remove(call[i]) ? 1 : 0;
        if (removed > 0) call.Keys.Notify(KeyEvent.Hash, "hdel"u8, call[1]);
        call.Reply.Integer(removed);
    }

    private static void Increment(ref CommandCall call)
    {
        if (!call.TryInteger(3, out long increment) || !call.TryOpen(1, KeyType.Hash, out var hash)) return;
        long value = 0;
        if (hash.Table.TryFind(call[2], out var entry) && !StrictInteger.TryParse(entry.Value, out value))
        {
            call.Fail("ERR hash value is not an integer"u8);
            return;
        }

        if (increment > 0 ? value > long.MaxValue - increment : value < long.MinValue - increment)
        {
            call.Fail("ERR increment or decrement would overflow"u8);
            return;
        }

        Span<byte> text = stackalloc byte[StrictInteger.LengthMax];
        hash.Table.Set(call[2], text[..StrictInteger.Format(value + increment, text)]);
        call.Keys.Notify(KeyEvent.Hash, "hincrby"u8, call[1]);
        call.Reply.Integer(value + increment);
    }

    private static void IncrementFloat(ref CommandCall call)
    {
        if (!FloatIncrement.TryParse(ref call, call[3], out var increment)) return;
        if (!increment.IsFinite)
        {
            call.Fail("ERR value is NaN or Infinity"u8);
            return;
        }

        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        var stored = hash.Table.TryFind(call[2], out var entry) ? entry.Value : "0"u8;
        if (!FloatIncrement.TryParse(ref call, stored, out var value, "ERR hash value is not a float"u8)) return;
        if (!FloatIncrement.TryAdd(ref call, value, increment, out var sum)) return;
        hash.Table.Set(call[2], sum.Span);
        call.Keys.Notify(KeyEvent.Hash, "hincrbyfloat"u8, call[1]);
        call.Reply.Bulk(sum.Span);
    }

    private static void Length(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Hash, out var hash)) call.Reply.Integer(hash.Table.Count);
    }

    private static void GetAll(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        ReplyBuffer.Admit(hash.Table.BytesMin);
        call.Reply.MapHeader(hash.Table.Count);
        foreach (var entry in hash.Table)
        {
            call.Reply.Bulk(entry.Key);
            call.Reply.Bulk(entry.Value);
        }
    }

    private static void Fields(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        call.Reply.ArrayHeader(hash.Table.Count);
        foreach (var entry in hash.Table) call.Reply.Bulk(entry.Key);
    }

    private static void Values(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        call.Reply.ArrayHeader(hash.Table.Count);
        foreach (var entry in hash.Table) call.Reply.Bulk(entry.Value);
    }
}
