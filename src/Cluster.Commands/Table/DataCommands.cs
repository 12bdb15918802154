using Cluster.Commands.Bitmaps;
using Cluster.Commands.Dump;
using Cluster.Commands.Geo;
using Cluster.Commands.Hashes;
using Cluster.Commands.HyperLogLogs;
using Cluster.Commands.Import;
using Cluster.Commands.Journals;
using Cluster.Commands.Json;
using Cluster.Commands.Keys;
using Cluster.Commands.Lists;
using Cluster.Commands.Requests;
using Cluster.Commands.Sets;
using Cluster.Commands.SortedSets;
using Cluster.Commands.Streams;

namespace Cluster.Commands.Table;

/// <summary>The data commands of all groups. Each group lists its commands beside their handlers.</summary>
internal static class DataCommands
{
    public static readonly DataCommand[] All =
    [
        .. CommandInfo.InGroup(CommandGroup.String, RequestCommands.OnStrings),
        .. CommandInfo.InGroup(CommandGroup.Generic, RequestCommands.OnAnyType),
        .. CommandInfo.InGroup(CommandGroup.Generic, GenericCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Generic, ObjectCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Generic, SortCommand.All),
        .. CommandInfo.InGroup(CommandGroup.Generic, DumpCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Hash, HashCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Hash, FieldCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Set, SetCommands.All),
        .. CommandInfo.InGroup(CommandGroup.SortedSet, SortedSetCommands.All),
        .. CommandInfo.InGroup(CommandGroup.SortedSet, SortedRangeCommands.All),
        .. CommandInfo.InGroup(CommandGroup.SortedSet, SortedPopCommands.All),
        .. CommandInfo.InGroup(CommandGroup.SortedSet, SortedCombinationCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Geo, GeoCommands.All),
        .. CommandInfo.InGroup(CommandGroup.List, ListCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Scripting, Scripting.ScriptCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Stream, StreamCommands.All),
        .. CommandInfo.InGroup(CommandGroup.String, StringCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Bitmap, BitCommands.All),
        .. CommandInfo.InGroup(CommandGroup.HyperLogLog, HyperLogLogCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Json, JsonCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Journal, JournalCommands.All),
        .. CommandInfo.InGroup(CommandGroup.Import, ImportCommands.All),
    ];

    /// <summary>Those that a connection handles itself, but a shard runs for a script or a transaction.</summary>
    public static readonly DataCommand[] Unlisted =
    [
        .. WholeShardCommands.All, FieldTimers.Sweep, ObjectCommands.MemoryUsage, JsonCommands.GetOneOfMany, .. Scripting.NodeCommands.All,
    ];

    private static readonly CommandIndex<DataCommand> Index = new([.. All, .. Unlisted]);

    /// <summary>Null if a shard runs no such command. Case does not matter.</summary>
    public static DataCommand? Find(ReadOnlySpan<byte> name) => Index.Find(name);
}
