using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Log.Segments;

namespace Cluster.Simulation.Scripts;

/// <summary>The place of a batch in one replica's log, for a script that damages it.</summary>
internal sealed record StoredBatch(SimulatedReplica Replica, Segment Segment, int Start, int Length)
{
    public SimulatedNode Node => Replica.Node;

    public int End => Start + Length;

    public bool IsIntact => BatchHeader.HasValidChecksum(Node.Disk.Files.ReadAll(Segment.Path).AsSpan(Start, Length));

    public static StoredBatch Of(SimulatedReplica replica, Lsn record)
    {
        var segment = replica.Local.Store.Log.Segments.Last(one => one.First <= record);
        byte[] bytes = replica.Node.Disk.Files.ReadAll(segment.Path);
        for (int at = SegmentHeader.Bytes; BatchHeader.TryRead(bytes.AsSpan(at), out var header); at += header.Length)
        {
            if (header.Last >= record)
                return new StoredBatch(replica, segment, at, header.Length);
        }

        throw new InvalidOperationException($"{replica}: has not written record {record}");
    }

    /// <summary>Zeroes everything after its header, to its own end or that of a later batch in its segment.</summary>
    public void Zero(SimulatedWorld world, StoredBatch? through = null)
    {
        var (from, to) = (Start + BatchHeader.Bytes, (through ?? this).End);
        world.Trace(Node, $"bytes {from} to {to} become zero in {Segment.Path}");
        world.Faults.Damage.Note(Replica.Shard, Node, Segment.Path, Segment.First, Segment.Last);
        Node.Disk.Files.Zero(Segment.Path, from, to - from);
    }
}
