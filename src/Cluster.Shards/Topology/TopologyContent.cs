using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>
/// The immutable payload of a Topology record in the meta shard. A change creates a new one with the next epoch. Leadership is soft state
/// of the shards and is not included.
/// Invariants:
/// I1 Node ids and names are unique.
/// I2 The placements and the meta voters contain only known nodes. Only a shard that is gone has an empty placement.
/// I3 The cluster id never changes, and only a move adds shards. Only an unsafe recovery changes the recovery generation.
/// I4 Levels never fall, and the required level is never below the level in use (docs/design/membership.md#feature-levels).
/// </summary>
/// <param name="ClusterId">Never empty.</param>
/// <param name="Epoch">The version, from 1. Consumers reject one that is not newer than theirs.</param>
/// <param name="Replicas">The desired count. A placement has min(replicas, nodes).</param>
/// <param name="MetaVoters">The meta shard's 1, 3 or 5 replicas.</param>
/// <param name="Placements">Each shard's nodes, preferred leader first.</param>
/// <param name="RecoveryGeneration">The number of unsafe recoveries so far.</param>
/// <param name="Recovery">The id of the last unsafe recovery, or empty.</param>
/// <param name="Life">Changes since bootstrap; null if nodes have only joined.</param>
/// <param name="Level">The feature level that nodes may use.</param>
/// <param name="RequiredLevel">The level that nodes must support. It exceeds <paramref name="Level"/> during a raise.</param>
/// <param name="SlotDefaults">Null while all nodes follow the same `cluster.slots`.</param>
/// <param name="SharedConfig">Null while users and settings belong to each node.</param>
internal sealed partial record TopologyContent(
    Guid ClusterId,
    long Epoch,
    int Replicas,
    ImmutableArray<NodeEntry> Nodes,
    ImmutableArray<Guid> MetaVoters,
    ImmutableArray<ImmutableArray<Guid>> Placements,
    long RecoveryGeneration = 0,
    Guid Recovery = default,
    MembershipHistory? Life = null,
    int Level = Features.FirstLevel,
    int RequiredLevel = Features.FirstLevel,
    SlotDefaults? SlotDefaults = null,
    SharedConfig? SharedConfig = null)
{
    /// <summary>Only read, like the next two.</summary>
    private const byte FirstFormat = 1;

    private const byte RecoveredFormat = 2;

    /// <summary>The recovery fields, even for generation 0, plus <see cref="Life"/>.</summary>
    private const byte LifeFormat = 3;

    /// <summary>Adds the levels. A later format is written only if one of its fields is set.</summary>
    private const byte LevelFormat = 4;

    /// <summary>Adds the limits of slots and the presence of nodes.</summary>
    private const byte PresenceFormat = 5;

    /// <summary>Adds users and settings.</summary>
    private const byte SharedConfigFormat = 6;

    /// <summary>Adds the map of the shards.</summary>
    private const byte LayoutFormat = 7;

    /// <summary>Adds the identity, the order for snapshots and the origin of a restore.</summary>
    private const byte StateFormat = 8;

    /// <summary>Adds the readers.</summary>
    private const byte ReadersFormat = 9;

    private static readonly ConcurrentDictionary<int, ShardMap> InitialMaps = [];

    /// <summary>How many numbers shards have had. After a move, not all of those serve.</summary>
    public int ShardCount => Placements.Length;

    internal ShardLayout? Layout { get; init; }

    /// <summary>How nodes present themselves to clients. Null: each follows its own `cluster.identity`.</summary>
    [AddedField]
    internal bool? IsStandalone { get; init; }

    /// <summary>Every shard is to have a snapshot in the archive that is no older. Cluster time, µs.</summary>
    [AddedField]
    internal long? SnapshotOrderedAt { get; init; }

    /// <summary>The cluster from whose archive this one was restored.</summary>
    [AddedField]
    internal Guid? RestoredFrom { get; init; }

    /// <summary>Null if there are none.</summary>
    [AddedField]
    internal ImmutableArray<Reader>? Readers { get; init => field = value is { IsEmpty: false } ? value : null; }

    /// <summary>How many of <see cref="MembershipHistory.Left"/> were readers. Null if none.</summary>
    [AddedField]
    internal int? ReadersLeft { get; init => field = value is > 0 ? value : null; }

    internal ShardMap Map => Layout?.Map ?? InitialMaps.GetOrAdd(ShardCount, ShardMap.Initial);

    /// <summary>The shards of the first topology. Links compare it.</summary>
    internal int FirstShardCount => Layout?.Map.Shards.Count(static shard => shard.BornIn == 0) ?? ShardCount;

    /// <summary>The meta shard and the data shards that have replicas.</summary>
    internal IEnumerable<int> RunningShards => Map.Running.Prepend(ShardId.Meta);

    public ClusterLineage Lineage => new(ClusterId, RecoveryGeneration, Recovery);

    /// <summary>What this topology allows.</summary>
    internal Features Features => new(Level, RequiredLevel);

    public bool IsBeingRaised => Features.IsBeingRaised;

    /// <summary>
    /// Compares epochs within one lineage only, because given-up nodes may have continued counting. A build that predates levels strips
    /// them from a topology. Such a copy never replaces one with levels (I4), and is replaced by the same epoch with levels.
    /// </summary>
    public bool IsNewerThan(TopologyContent other) =>
        Lineage == other.Lineage && RequiredLevel >= other.RequiredLevel
            && (Epoch > other.Epoch || (Epoch == other.Epoch && RequiredLevel > other.RequiredLevel));

    /// <summary>
    /// Creates a cluster's first topology, spreading replicas and preferred leaders evenly over the nodes in id order.
    /// All nodes must support <paramref name="level"/>.
    /// </summary>
    public static TopologyContent Initial(
        Guid clusterId, int shards, int replicas, IEnumerable<NodeEntry> nodes, int level = Features.BaseLevel)
    {
        var ordered = nodes.OrderBy(n => n.Id).ToImmutableArray();
        int copies = Math.Min(replicas, ordered.Length);
        var placements = ImmutableArray.CreateBuilder<ImmutableArray<Guid>>(shards);
        for (int shard = 0; shard < shards; shard++)
        {
            var placement = ImmutableArray.CreateBuilder<Guid>(copies);
            for (int copy = 0; copy < copies; copy++) placement.Add(ordered[(shard + copy) % ordered.Length].Id);
            placements.Add(placement.MoveToImmutable());
        }

        int meta = ordered.Length >= 5 ? 5 : ordered.Length >= 3 ? 3 : 1;
        return new TopologyContent(
            clusterId, 1, replicas, ordered, [.. ordered.Take(meta).Select(n => n.Id)], placements.MoveToImmutable(), Level: level,
            RequiredLevel: level);
    }

    public NodeEntry? Find(Guid node)
    {
        foreach (var entry in Nodes)
            if (entry.Id == node) return entry;
        return null;
    }

    public byte[] Encode()
    {
        using var to = new WireWriter();
        Write(to);
        return to.ToArray();
    }

    public static TopologyContent Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var content = Read(ref reader);
        reader.End();
        return content;
    }

    internal void Write(WireWriter to)
    {
        byte format = LevelFormat;
        if (SlotDefaults is not null || Life?.Marks.Any(mark => mark.Presence != NodePresence.Up) == true) format = PresenceFormat;
        if (SharedConfig is not null) format = SharedConfigFormat;
        if (Layout is not null) format = LayoutFormat;
        if (IsStandalone is not null || SnapshotOrderedAt is not null || RestoredFrom is not null) format = StateFormat;
        if (Readers is not null || ReadersLeft is not null) format = ReadersFormat;
        to.U8(format);
        to.Guid(ClusterId);
        to.I64(Epoch);
        to.I32(Replicas);
        to.I32(Nodes.Length);
        foreach (var node in Nodes) node.Write(to);
        to.Guids(MetaVoters);
        to.I32(Placements.Length);
        foreach (var placement in Placements) to.Guids(placement);
        to.I64(RecoveryGeneration);
        to.Guid(Recovery);
        to.I32(Level);
        to.I32(RequiredLevel);
        to.Bool(Life is not null);
        Life?.Write(to, withPresence: format >= PresenceFormat);
        if (format < PresenceFormat) return;
        to.Bool(SlotDefaults is not null);
        SlotDefaults?.Write(to);
        if (format >= LayoutFormat) to.Bool(SharedConfig is not null);
        if (SharedConfig is not null) to.Text(SharedConfig.Json);
        if (format >= StateFormat)
        {
            to.Bool(IsStandalone is not null);
            if (IsStandalone is { } isStandalone) to.Bool(isStandalone);
            to.I64(SnapshotOrderedAt ?? 0);
            to.Guid(RestoredFrom ?? Guid.Empty);
            if (format >= ReadersFormat)
            {
                Reader.Write(to, Readers ?? []);
                to.I32(ReadersLeft ?? 0);
            }

            to.Bool(Layout is not null);
        }

        Layout?.Write(to);
    }

    internal static TopologyContent Read(ref WireReader from)
    {
        byte version = from.U8();
        if (version is 0 or > ReadersFormat)
            throw new WireFormatException(
                $"expected topology format {FirstFormat} to {ReadersFormat}, got {version}") { IsOfNewerBuild = version != 0 };
        var clusterId = from.Guid();
        long epoch = from.I64();
        int replicas = from.I32();
        var nodes = ImmutableArray.CreateBuilder<NodeEntry>(from.Count(16));
        for (int i = nodes.Capacity; i > 0; i--) nodes.Add(NodeEntry.Read(ref from));
        var meta = from.Guids();
        var placements = ImmutableArray.CreateBuilder<ImmutableArray<Guid>>(from.Count(4));
        for (int i = placements.Capacity; i > 0; i--) placements.Add(from.Guids());
        var content = new TopologyContent(clusterId, epoch, replicas, nodes.MoveToImmutable(), meta, placements.MoveToImmutable());
        if (version == FirstFormat) return content;
        content = content with { RecoveryGeneration = from.I64(), Recovery = from.Guid() };
        if (content.RecoveryGeneration <= 0 && version == RecoveredFormat)
            throw new WireFormatException($"a recovered topology of generation {content.RecoveryGeneration}");
        bool hasLife = version == LifeFormat;
        if (version >= LevelFormat)
        {
            content = content with { Level = from.I32(), RequiredLevel = from.I32() };
            if (content.Level < Features.FirstLevel || content.RequiredLevel < content.Level)
                throw new WireFormatException($"a topology of level {content.Level} that requires {content.RequiredLevel}");
            hasLife = from.Bool();
        }

        if (hasLife) content = content with { Life = MembershipHistory.Read(ref from, withPresence: version >= PresenceFormat) };
        if (version >= PresenceFormat && from.Bool()) content = content with { SlotDefaults = SlotDefaults.Read(ref from) };
        if (version == SharedConfigFormat || (version >= LayoutFormat && from.Bool()))
            content = content with { SharedConfig = new SharedConfig(from.Text()) };
        if (version < LayoutFormat) return content;
        if (version >= StateFormat)
        {
            content = content with
            {
                IsStandalone = from.Bool() ? from.Bool() : null,
                SnapshotOrderedAt = from.I64() is not 0 and var time ? time : null,
                RestoredFrom = from.Guid() is var cluster && cluster != Guid.Empty ? cluster : null,
                Readers = version >= ReadersFormat ? Reader.ReadAll(ref from) : null,
                ReadersLeft = version >= ReadersFormat ? from.I32() : null,
            };
            if (!from.Bool()) return content;
        }

        content = content with { Layout = ShardLayout.Read(ref from) };
        return content.Map.Shards.Length == content.ShardCount ? content : throw new WireFormatException("a map for other shards");
    }
}
