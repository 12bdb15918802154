using static Cluster.Commands.CommandTraits;
using static Cluster.Commands.KeyPositions;

namespace Cluster.Commands;

/// <summary>A hash is the table of its collection: fields to values.</summary>
internal static class HashCommands
{
    public static readonly DataCommand[] All =
    [
        new("hset", -4, FastWrite, OneKey, "key field value [field value ...]", "Sets fields of a hash.", Set),
        new("hget", 3, FastRead, OneKey, "key field", "Returns the value of a field.", Get),
        new("hdel", -3, FastWrite, OneKey, "key field [field ...]", "Deletes fields of a hash.", Delete),
        new("hlen", 2, FastRead, OneKey, "key", "Counts the fields of a hash.", Length),
        new("hgetall", 2, ReadOnly, OneKey, "key", "Returns all fields and values of a hash.", GetAll),
    ];

    private static void Set(ref CommandCall call)
    {
        if (call.Count % 2 != 0)
        {
            call.FailArity();
            return;
        }

        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        long added = 0;
        for (int i = 2; i < call.Count; i += 2) added += hash.Table.Set(call[i], call[i + 1]) ? 1 : 0;
        call.Keys.Notify(KeyEvent.Hash, "hset"u8, call[1]);
        call.Reply.Integer(added);
    }

    private static void Get(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        if (hash.Table.TryFind(call[2], out var entry)) call.Reply.Bulk(entry.Value);
        else call.Reply.Nil();
    }

    private static void Delete(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        long removed = 0;
        for (int i = 2; i < call.Count; i++) removed += hash.Table.Remove(call[i]) ? 1 : 0;
        if (removed > 0) call.Keys.Notify(KeyEvent.Hash, "hdel"u8, call[1]);
        call.Reply.Integer(removed);
    }

    private static void Length(ref CommandCall call)
    {
        if (call.TryOpen(1, KeyType.Hash, out var hash)) call.Reply.Integer(hash.Table.Count);
    }

    private static void GetAll(ref CommandCall call)
    {
        if (!call.TryOpen(1, KeyType.Hash, out var hash)) return;
        call.Reply.MapHeader(hash.Table.Count);
        foreach (var entry in hash.Table)
        {
            call.Reply.Bulk(entry.Key);
            call.Reply.Bulk(entry.Value);
        }
    }
}
