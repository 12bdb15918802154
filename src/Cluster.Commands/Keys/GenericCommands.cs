using Cluster.Commands.Placement;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Keys;

/// <summary>Commands on keys of any type.</summary>
internal static class GenericCommands
{
    public static readonly DataCommand[] All =
    [
        new("type", 2, FastRead, OneKey, "key", "Returns the type of a key.", Type),
        new("rename", 3, Write, TwoKeys, "key newkey", "Renames a key within its shard.", Rename),
        new("renamenx", 3, FastWrite, TwoKeys, "key newkey", "Renames a key within its shard, unless the new name exists.", RenameIfFree),
        new("copy", -3, Write, TwoKeys, "source destination [DB destination-db] [REPLACE]", "Copies a key within its shard.", Copy),
        new("move", 3, FastWrite, OneKey, "key db", "Moves a key to another database within its shard.", Move),
        new("swapdb", 3, FastWrite | Dangerous | Removes, NoKey, "index1 index2", "Exchanges two databases of one shard.", SwapDatabases),
    ];

    private static ReadOnlySpan<byte> NoSuchDatabase => "ERR DB index is out of range"u8;

    private static ReadOnlySpan<byte> SameObject => "ERR source and destination objects are the same"u8;

    /// <summary>For scripts. The choice ends with the script.</summary>
    public static void Select(ref CommandCall call)
    {
        if (!TryDatabase(ref call, 1, out int database)) return;
        var keys = call.Keys.Staged;
        if (!keys.Range.Has(database))
            throw CommandLimitException.AnotherShard($"CROSSSLOT database {database} is in another shard than the script's keys");
        keys.Database = database;
        call.Reply.Ok();
    }

    private static void Type(ref CommandCall call)
    {
        var key = call.Keys.Find(call[1]);
        call.Reply.Simple(key.Exists ? KeyTags.NameBytesOf(key.Type) : "none"u8);
    }

    private static void Rename(ref CommandCall call)
    {
        if (!TryFindSource(ref call)) return;
        if (!call[1].SequenceEqual(call[2])) RenameAndNotify(ref call);
        call.Reply.Ok();
    }

    private static void RenameIfFree(ref CommandCall call)
    {
        if (!TryFindSource(ref call)) return;
        bool isFree = !call.Keys.Find(call[2]).Exists;
        if (isFree) RenameAndNotify(ref call);
        call.Reply.Integer(isFree ? 1 : 0);
    }

    private static bool TryFindSource(ref CommandCall call) => call.Keys.Find(call[1]).Exists || call.Fail("ERR no such key"u8);

    private static void RenameAndNotify(ref CommandCall call)
    {
        call.Keys.Rename(call[1], call[2]);
        call.Keys.Notify(KeyEvent.Generic, "rename_from"u8, call[1]);
        call.Keys.Notify(KeyEvent.Generic, "rename_to"u8, call[2]);
    }

    private static void Copy(ref CommandCall call)
    {
        if (!TryParseCopy(ref call, out bool replaces, out int database) || !TryTarget(ref call, database, 2)) return;
        var target = call.Keys.Staged.NameIn(database, call[2], call.Keys.RentBuffer());
        bool copies = call.Keys.Find(call[1]).Exists && (replaces || !call.Keys.Find(target).Exists);
        if (copies)
        {
            call.Keys.Copy(call[1], target);
            call.Keys.Notify(KeyEvent.Generic, "copy_to"u8, target);
        }

        call.Reply.Integer(copies ? 1 : 0);
    }

    private static bool TryParseCopy(ref CommandCall call, out bool replaces, out int database)
    {
        (replaces, database) = (false, call.Keys.Staged.Database);
        for (int i = 3; i < call.Count; i++)
        {
            if (call.Is(i, "REPLACE"u8)) replaces = true;
            else if (!call.Is(i, "DB"u8) || i + 1 == call.Count) return call.FailSyntax();
            else if (!TryDatabase(ref call, ++i, out database)) return false;
        }

        return true;
    }

    private static void Move(ref CommandCall call)
    {
        if (!TryDatabase(ref call, 2, out int database) || !TryTarget(ref call, database, 1)) return;
        var target = call.Keys.Staged.NameIn(database, call[1], call.Keys.RentBuffer());
        bool moves = call.Keys.Find(call[1]).Exists && !call.Keys.Find(target).Exists;
        if (moves)
        {
            call.Keys.Rename(call[1], target);
            call.Keys.Notify(KeyEvent.Generic, "move_from"u8, call[1]);
            call.Keys.Notify(KeyEvent.Generic, "move_to"u8, target);
        }

        call.Reply.Integer(moves ? 1 : 0);
    }

    /// <summary>The target must be another key of this shard.</summary>
    private static bool TryTarget(ref CommandCall call, int database, int index)
    {
        var keys = call.Keys.Staged;
        if (database == keys.Database && call[1].SequenceEqual(call[index])) return call.Fail(SameObject);
        if (keys.Covers(KeyRange.OfKey(database, call[index]))) return true;
        throw CommandLimitException.AnotherShard(
            "CROSSSLOT the target is in another shard: use DUMP and RESTORE, or see cluster reshard --join or --standalone");
    }

    private static bool TryDatabase(ref CommandCall call, int index, out int database)
    {
        bool isInteger = call.TryInteger(index, out long number);
        database = (int)number;
        if (!isInteger) return false;
        if (number != database) return call.Fail("ERR value is out of range, value must between -2147483648 and 2147483647"u8);
        return IsDatabase(call.Keys.Staged, database) || call.Fail(NoSuchDatabase);
    }

    private static bool IsDatabase(IStagedKeys keys, long number) => number >= 0 && number < keys.DatabaseCount;

    private static void SwapDatabases(ref CommandCall call)
    {
        var keys = call.Keys.Staged;
        if (!StrictInteger.TryParse(call[1], out long first) || first != (int)first) call.Fail("ERR invalid first DB index"u8);
        else if (!StrictInteger.TryParse(call[2], out long second) || second != (int)second) call.Fail("ERR invalid second DB index"u8);
        else if (!IsDatabase(keys, first) || !IsDatabase(keys, second)) call.Fail(NoSuchDatabase);
        else if (first != second && !(IsWhole(first) && IsWhole(second)))
        {
            throw CommandLimitException.AnotherShard(
                "CROSSSLOT both databases must be whole in the command's shard: SELECT one, or see cluster reshard --join or --standalone");
        }
        else
        {
            if (first != second) keys.SwapDatabases((int)first, (int)second);
            call.Reply.Ok();
        }

        bool IsWhole(long database) => keys.Covers(KeyRange.OfDatabase((int)database));
    }
}
