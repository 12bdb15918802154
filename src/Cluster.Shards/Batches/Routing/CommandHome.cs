using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;

namespace Cluster.Shards.Batches.Routing;

/// <summary>Finds the shard of a command that is already in a batch, under another map than the one that it was routed by.</summary>
internal static class CommandHome
{
    public const int Several = -2;

    private const int None = -3;

    [ThreadStatic]
    private static List<int>? t_keys;

    /// <summary>A command without keys goes where the first keys of its old shard have gone.</summary>
    public static int Of(CommandBatch batch, int index, ShardMap map, int from)
    {
        int databases = 0, home = OfKeys(batch, index, map, ref databases);
        if (home != None) return home;
        var (database, keys) = (DatabaseOf(batch, index), map[from].Keys);
        if (!keys.Has(database)) database = int.TrailingZeroCount(keys.Whole | keys.Spread);
        return map.ShardOf(database, keys.SlotsOf(database).First);
    }

    /// <summary>SWAPDB runs where its first database is whole, whichever is selected. Null unless it is such a swap.</summary>
    public static int? OfSwap(DataCommand command, CommandArguments arguments, ShardMap map) =>
        command.Name == "swapdb" && arguments.Count == 3 && NumberOf(arguments[1]) is { } first && NumberOf(arguments[2]) is { } second
            && first != second ? map.OnlyShardOf(first) : null;

    /// <summary>The hash slot of the command's keys, or <see cref="Several"/>. Negative also if it has none.</summary>
    /// <param name="databases">A bit for each database of those keys.</param>
    public static int SlotOf(CommandBatch batch, int index, out int databases)
    {
        databases = 0;
        return OfKeys(batch, index, map: null, ref databases);
    }

    /// <summary>False for most commands, and cheap.</summary>
    public static bool MayHaveSeveralKeys(CommandBatch batch, int index) => batch[index].Kind switch
    {
        CommandKind.SetMany or CommandKind.Transaction => true,
        CommandKind.Call => batch.Arguments.CallArguments(index) is { Count: > 2 } call
            && DataCommands.Find(call[0]) is { Keys.IsSingle: false },
        _ => false,
    };

    /// <summary>Some of the keys that it declares.</summary>
    public static SampleKey[] SampleOf(CommandBatch batch, int index, ShardMap map) => SampleKey.Choose(KeysOf(batch, index), map);

    /// <summary>The keys that it declares, without hidden ones.</summary>
    public static List<SampleKey> KeysOf(CommandBatch batch, int index)
    {
        var (databases, keys) = (0, new List<SampleKey>());
        OfKeys(batch, index, map: null, ref databases, keys);
        return keys;
    }

    /// <summary>For a transaction, that of its first command.</summary>
    public static int DatabaseOf(CommandBatch batch, int index)
    {
        if (batch[index].Kind != CommandKind.Transaction) return batch[index].Database;
        var commands = CommandsOf(batch, index);
        int database = commands.Count > 0 ? commands[0].Database : batch[index].Database;
        commands.Release();
        return database;
    }

    /// <summary>The name of a command that fails if its keys are in several shards. Null if its sender copes with that.</summary>
    public static string? NameOf(CommandBatch batch, int index) => batch[index].Kind switch
    {
        CommandKind.SetMany => "mset",
        CommandKind.Transaction => IsCount(batch, index) ? null : "multi",
        _ => DataCommands.Find(batch.Arguments.CallArguments(index)[0])
            is { Group: not (CommandGroup.Journal or CommandGroup.Import) } command
            ? command.Name
            : null,
    };

    /// <summary>Whether it is the transaction that keeps the keys of one DEL or EXISTS together (C2).</summary>
    public static bool IsCount(CommandBatch batch, int index)
    {
        if (batch[index].Kind != CommandKind.Transaction || new TransactionReader(batch.Value(index)).NextWatch()) return false;
        var commands = CommandsOf(batch, index);
        bool isCount = AreCount(commands);
        commands.Release();
        return isCount;
    }

    /// <summary>Whether it is the first command of such a transaction. A client's own travels in lower case.</summary>
    public static bool OpensCount(CommandArguments call) => call.Count == 2 && call[1].IsEmpty && call[0].SequenceEqual("TYPE"u8);

    /// <summary>The caller releases it.</summary>
    public static CommandBatch CommandsOf(CommandBatch batch, int index)
    {
        var commands = CommandBatch.Rent();
        batch.Arguments.ReadTransaction(index, commands);
        return commands;
    }

    private static int? NumberOf(ReadOnlySpan<byte> database) =>
        StrictInteger.TryParse(database, out long number) && number is >= 0 and < Databases.CountMax ? (int)number : null;

    /// <summary>The opening and its keys. There may be only one, because <see cref="Rerouting"/> splits a count by shard.</summary>
    private static bool AreCount(CommandBatch commands)
    {
        bool isCount = commands.Count > 1 && commands[0].Kind == CommandKind.Call && OpensCount(commands.Arguments.CallArguments(0));
        for (int i = 1; isCount && i < commands.Count; i++) isCount = commands[i].Kind is CommandKind.Delete or CommandKind.Exists;
        return isCount;
    }

    /// <summary>Without a map, each hash slot is a home of its own.</summary>
    private static int OfKeys(CommandBatch batch, int index, ShardMap? map, ref int databases, List<SampleKey>? found = null)
    {
        int home = None, database = batch[index].Database;
        switch (batch[index].Kind)
        {
            case CommandKind.SetMany:
                for (var pairs = batch.Arguments.Pairs(index); pairs.Next();)
                    home = Join(home, OfKey(map, database, pairs.Key, ref databases, found));
                return home;
            case CommandKind.Call:
                var arguments = batch.Arguments.CallArguments(index);
                if (DataCommands.Find(arguments[0]) is not { } command) return None;
                if (map is not null && OfSwap(command, arguments, map) is { } shard) return shard;
                foreach (int key in command.Keys.Find(arguments, t_keys ??= []))
                    home = Join(home, OfKey(map, database, arguments[key], ref databases, found));
                return home;
            case CommandKind.Transaction:
                for (var reader = new TransactionReader(batch.Value(index)); reader.NextWatch();)
                    home = Join(home, OfKey(map, reader.Database, reader.Key, ref databases, found));
                var commands = CommandsOf(batch, index);
                for (int i = AreCount(commands) ? 1 : 0; i < commands.Count; i++)
                    home = Join(home, OfKeys(commands, i, map, ref databases, found));
                commands.Release();
                return home;
            default:
                return batch[index].Kind is CommandKind.Count or CommandKind.FlushAll or CommandKind.Scan
                    ? None
                    : OfKey(map, database, batch.Key(index), ref databases, found);
        }
    }

    private static int OfKey(ShardMap? map, int database, ReadOnlySpan<byte> key, ref int databases, List<SampleKey>? found)
    {
        if (SpaceKeys.IsHidden(key))
            return SystemKeys.Contains(key) && SystemKeyHome.SlotOf(key) is { } slot ? map?.ShardOf(0, slot) ?? slot : None;
        databases |= Databases.BitOf(database);
        found?.Add(new SampleKey(database, key.ToArray()));
        return map?.ShardOf(database, key) ?? HashSlot.Of(key);
    }

    private static int Join(int home, int other) => home == None || home == other ? other : other == None ? home : Several;
}
