using static Cluster.Commands.CommandTraits;
using static Cluster.Commands.KeyPositions;

namespace Cluster.Commands;

/// <summary>Commands on keys of any type. There is one database, with the index 0.</summary>
internal static class GenericCommands
{
    public static readonly DataCommand[] All =
    [
        new("type", 2, FastRead, OneKey, "key", "Returns the type of a key.", Type),
        new("rename", 3, Write, TwoKeys, "key newkey", "Renames a key within its shard.", Rename),
        new("renamenx", 3, FastWrite, TwoKeys, "key newkey", "Renames a key within its shard, unless the new name exists.", RenameIfFree),
        new("copy", -3, Write, TwoKeys, "source destination [DB destination-db] [REPLACE]", "Copies a key within its shard.", Copy),
        new("move", 3, FastWrite, OneKey, "key db", "Always fails, because there is only one database.", Move),
        new("swapdb", 3, FastWrite | Dangerous, NoKey, "index1 index2", "Accepts database 0, the only one.", SwapDatabases),
    ];

    private static ReadOnlySpan<byte> NoSuchDatabase => "ERR DB index is out of range"u8;

    private static ReadOnlySpan<byte> SameObject => "ERR source and destination objects are the same"u8;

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
        if (!TryParseCopy(ref call, out bool replaces)) return;
        bool copies = call.Keys.Find(call[1]).Exists && (replaces || !call.Keys.Find(call[2]).Exists);
        if (copies)
        {
            call.Keys.Copy(call[1], call[2]);
            call.Keys.Notify(KeyEvent.Generic, "copy_to"u8, call[2]);
        }

        call.Reply.Integer(copies ? 1 : 0);
    }

    private static bool TryParseCopy(ref CommandCall call, out bool replaces)
    {
        replaces = false;
        for (int i = 3; i < call.Count; i++)
        {
            if (call.Is(i, "REPLACE"u8)) replaces = true;
            else if (!call.Is(i, "DB"u8) || i + 1 == call.Count) return call.FailSyntax();
            else if (!TryDatabase(ref call, ++i)) return false;
        }

        return !call[1].SequenceEqual(call[2]) || call.Fail(SameObject);
    }

    private static void Move(ref CommandCall call)
    {
        if (TryDatabase(ref call, 2)) call.Fail(SameObject);
    }

    private static bool TryDatabase(ref CommandCall call, int index)
    {
        if (!call.TryInteger(index, out long database)) return false;
        if (database != (int)database) return call.Fail("ERR value is out of range, value must between -2147483648 and 2147483647"u8);
        return database == 0 || call.Fail(NoSuchDatabase);
    }

    private static void SwapDatabases(ref CommandCall call)
    {
        if (!StrictInteger.TryParse(call[1], out long first) || first != (int)first) call.Fail("ERR invalid first DB index"u8);
        else if (!StrictInteger.TryParse(call[2], out long second) || second != (int)second) call.Fail("ERR invalid second DB index"u8);
        else if (first != 0 || second != 0) call.Fail(NoSuchDatabase);
        else call.Reply.Ok();
    }
}
