using Cluster.Commands.Placement;
using Cluster.Commands.Scripting;
using ClusterConnections;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Keys;

/// <summary>
/// The commands on all keys, as transactions and scripts run them. These see one shard, so it must have the whole database.
/// Outside them a connection sends such a command to every shard of the database.
/// </summary>
internal static class WholeShardCommands
{
    private const int KeysPerStep = 256;

    /// <summary>The most that one SCAN looks at, whatever COUNT says.</summary>
    private const int ScanKeysMax = 10_000;

    public static readonly DataCommand Size = new("dbsize", 1, FastRead | AllShards, NoKey, "", "Counts the keys, shard by shard.", Count);

    public static readonly DataCommand Keys = new(
        "keys", 2, ReadOnly | AllShards | Dangerous, NoKey, "pattern", "Returns the keys that match a pattern, shard by shard.", Match);

    public static readonly DataCommand Scan = new(
        "scan", -2, ReadOnly | AllShards, NoKey, "cursor [MATCH pattern] [COUNT count] [TYPE type]",
        "Iterates over the keys, shard by shard.", ScanOnce);

    /// <summary>It picks from its own shard, however many there are.</summary>
    public static readonly DataCommand RandomKey = new("randomkey", 1, ReadOnly | AllShards, NoKey, "", "Returns a random key.", Pick);

    public static readonly DataCommand FlushAll = new(
        "flushall", -1, Write | AllShards | Dangerous | Removes, NoKey, "[ASYNC | SYNC]", "Deletes all keys, shard by shard.", Flush);

    public static readonly DataCommand FlushDatabase = new(
        "flushdb", -1, Write | AllShards | Dangerous | Removes, NoKey, "[ASYNC | SYNC]", "Deletes the keys of the database.", Flush);

    public static readonly DataCommand[] All =
    [
        .. CommandInfo.InGroup(CommandGroup.Server, [Size, FlushAll, FlushDatabase]),
        .. CommandInfo.InGroup(CommandGroup.Generic, [Keys, Scan, RandomKey]),
    ];

    public static bool IsValidFlush(CommandArguments arguments) =>
        arguments.Count == 1 || (arguments.Count == 2 && (arguments.Is(1, "ASYNC"u8) || arguments.Is(1, "SYNC"u8)));

    private static void RequireOnlyShard(ref CommandCall call)
    {
        if (call.Keys.Staged.Covers(call.Is(0, "FLUSHALL"u8) ? KeyRange.All : KeyRange.OfDatabase(call.Keys.Staged.Database))) return;
        throw CommandLimitException.AnotherShard(
            $"ERR '{call.Name}' {FixedWording.ConcernsAllShards}: a script can call it only in a whole database, "
            + "and FLUSHALL with one shard");
    }

    private static void Count(ref CommandCall call)
    {
        RequireOnlyShard(ref call);
        call.Reply.Integer(call.Keys.Staged.CountKeys());
    }

    private static void Match(ref CommandCall call)
    {
        RequireOnlyShard(ref call);
        var names = call.Keys.RentBuffer();
        int mark = call.BeginArray();
        long count = 0;
        ulong cursor = 0;
        do
        {
            cursor = call.Keys.Staged.ScanKeys(cursor, KeysPerStep, type: null, names);
            count += WriteMatches(ref call, names, call[1]);
        }
        while (cursor != 0);
        call.EndArray(mark, count);
    }

    private static void ScanOnce(ref CommandCall call)
    {
        RequireOnlyShard(ref call);
        if (KeyScan.Parse(call.Arguments, out var scan) is { IsEmpty: false } error)
        {
            call.Fail(error);
            return;
        }

        var names = call.Keys.RentBuffer();
        ulong next = scan.IsUnknownType ? 0 : call.Keys.Staged.ScanKeys(scan.Cursor, Math.Min(scan.Count, ScanKeysMax), scan.Type, names);
        call.Reply.ArrayHeader(2);
        call.Reply.Bulk((long)next);
        int mark = call.BeginArray();
        call.EndArray(mark, WriteMatches(ref call, names, scan.PatternAt == 0 ? "*"u8 : call[scan.PatternAt]));
    }

    private static int WriteMatches(ref CommandCall call, ByteBuffer names, ReadOnlySpan<byte> pattern)
    {
        const long stepsMax = 1 << 25;
        int count = 0;
        for (int at = 0; at < names.Length;)
        {
            var name = NameAt(names, ref at);
            long steps = stepsMax;
            // As in Redis, not even "**" matches the empty name.
            bool matches = name.IsEmpty ? pattern is [] or [(byte)'*'] : GlobPattern.Matches(pattern, name, ref steps);
            if (steps < 0) throw new CommandLimitException("ERR the pattern takes too long to match");
            call.Keys.Spend((stepsMax - steps) / 32);
            if (!matches) continue;
            call.Reply.Bulk(name);
            count++;
        }

        return count;
    }

    private static void Pick(ref CommandCall call)
    {
        var name = call.Keys.RentBuffer();
        bool isFound = call.Keys.Staged.TryPickKey(name);
        // A script would take nil for an empty database.
        if (!isFound && call.Keys.RunningScript != ScriptKind.None) RequireOnlyShard(ref call);
        if (isFound) call.Reply.Bulk(name.Span);
        else call.Reply.Nil();
    }

    /// <summary>Deletes key by key, because a record that flushes a shard cannot hold the other writes.</summary>
    private static void Flush(ref CommandCall call)
    {
        if (!(IsValidFlush(call.Arguments) || call.FailSyntax())) return;
        RequireOnlyShard(ref call);
        var (keys, names, selected) = (call.Keys.Staged, call.Keys.RentBuffer(), call.Keys.Staged.Database);
        for (int database = 0; database < keys.DatabaseCount; database++)
        {
            if (database != selected && !call.Is(0, "FLUSHALL"u8)) continue;
            keys.Database = database;
            ulong cursor = 0;
            do
            {
                cursor = keys.ScanKeys(cursor, KeysPerStep, type: null, names, deletesExpired: true);
                for (int at = 0; at < names.Length;) call.Keys.Delete(NameAt(names, ref at));
            }
            while (cursor != 0);
        }

        keys.Database = selected;
        keys.NotifyFlushed();
        call.Reply.Ok();
    }

    private static ReadOnlySpan<byte> NameAt(ByteBuffer names, scoped ref int at)
    {
        int length = (int)Varint.Read(names.Span, ref at);
        at += length;
        return names.Span.Slice(at - length, length);
    }
}
