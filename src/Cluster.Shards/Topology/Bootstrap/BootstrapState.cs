using System.Collections.Immutable;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>A node's durable bootstrap state. It is stored atomically before any message that depends on it is sent.</summary>
/// <param name="Stored">The proposal that this node confirmed and that is not known to be committed or dead.</param>
/// <param name="Refused">Proposals that this node promised never to confirm or commit.</param>
/// <param name="Committed">The latest topology. It defines the node's cluster id and recovery generation.</param>
/// <param name="SupersededBy">
/// A newer lineage that excludes this node. The node never runs on this folder again, even with no peer reachable, unless it is a survivor
/// of that recovery and completes its part.
/// </param>
/// <param name="Recovering">The outcome of an unfinished unsafe recovery. The node cannot run until it is <see cref="Committed"/>.</param>
internal sealed record BootstrapState(
    Proposal? Stored,
    ImmutableArray<Guid> Refused,
    TopologyContent? Committed,
    ClusterLineage? SupersededBy = null,
    TopologyContent? Recovering = null)
{
    /// <summary>Used while the fields of the next format are empty, so that older builds can read the file.</summary>
    private const ushort FirstFormat = 1;

    public const ushort NewestFormat = 2;

    public static readonly BootstrapState Empty = new(null, [], null);

    public ushort Format => SupersededBy is null && Recovering is null ? FirstFormat : NewestFormat;

    /// <summary>Why a node must not run with this state, and what to do; null if it may.</summary>
    /// <param name="folder">The data folder.</param>
    /// <param name="ownCluster">The cluster id in node.state, if any.</param>
    /// <param name="levels">The feature levels that the build supports.</param>
    public string? Refusal(string folder, Guid? ownCluster, FeatureRange levels)
    {
        if (SupersededBy is { } newer) return GivenUpText(Committed?.Lineage, newer, folder);
        if (Recovering is not null)
            return $"an unsafe recovery of {folder} was interrupted: finish it with the same `cluster unsafe-recover` command before "
                + "this node runs";
        // The topology is durable before the cluster id (NodeStorage.BelongTo). Without it the shards' recovery generation is unknown.
        if (ownCluster is not null && Committed is null)
            return $"{folder} belongs to cluster {ownCluster}, but its {BootstrapFile.FileName} is missing: restore it, "
                + $"or move the folder away and start with an empty one, as a new node";
        return Committed is null ? null : levels.RefusalOfOlder("this node", Committed.RequiredLevel);
    }

    /// <summary>One line for a node that an unsafe recovery has given up.</summary>
    public static string GivenUpText(ClusterLineage? own, ClusterLineage newer, string folder) =>
        $"this node was given up by an unsafe recovery: cluster {newer.ClusterId} is in recovery generation {newer.Generation}, but this "
        + $"node's data is from generation {own?.Generation ?? 0}. If this node is a survivor, first run the same `cluster unsafe-recover` "
        + $"command as on the others, with the same files. Otherwise move {folder} away and start with an empty folder, as a new node. "
        + "`cluster verify` and `cluster wal dump` can inspect the old folder";

    public byte[] Encode()
    {
        using var to = new WireWriter();
        to.Bool(Stored is not null);
        Stored?.Write(to);
        to.Guids(Refused);
        to.Bool(Committed is not null);
        Committed?.Write(to);
        if (Format == FirstFormat) return to.ToArray();
        to.Bool(SupersededBy is not null);
        SupersededBy?.Write(to);
        to.Bool(Recovering is not null);
        Recovering?.Write(to);
        return to.ToArray();
    }

    public static BootstrapState Decode(ReadOnlyMemory<byte> bytes, ushort format)
    {
        var from = new WireReader(bytes);
        var stored = from.Bool() ? Proposal.Read(ref from) : null;
        var refused = from.Guids();
        var committed = from.Bool() ? TopologyContent.Read(ref from) : null;
        var superseded = format > FirstFormat && from.Bool() ? ClusterLineage.Read(ref from) : null;
        var recovering = format > FirstFormat && from.Bool() ? TopologyContent.Read(ref from) : null;
        from.End();
        return new BootstrapState(stored, refused, committed, superseded, recovering);
    }
}

/// <summary>Durable storage for the state. Save returns once the state would survive a power failure, or throws.</summary>
internal interface IBootstrapStore
{
    BootstrapState Load();

    void Save(BootstrapState state);
}
