using Cluster.Shards.Wire;

namespace Cluster.Shards.Replica.Parking;

/// <summary>A change to the list that a heartbeat vouches for. Term 0 removes the shard.</summary>
internal readonly record struct VouchChange(int Shard, long Term);

/// <summary>One heartbeat for all shards parked on both nodes, sent as a peer frame item (docs/formats/peer-frame.md).</summary>
/// <param name="Process">The sender's process id, random per start.</param>
/// <param name="Stamp">The send time in the sender's monotonic µs; strictly increasing.</param>
/// <param name="Echo">The stamp of the receiver's last heartbeat whose full list the sender knew, or 0.</param>
/// <param name="Hash">The hash of the sender's list after the changes.</param>
/// <param name="Count">The number of entries in that list.</param>
/// <param name="Whole"><see cref="Changes"/> is the full list.</param>
/// <param name="WantsWhole">Requests the receiver's full list.</param>
/// <param name="Changes">The changes since the previous heartbeat.</param>
internal sealed record NodeHeartbeat(
    long Process, long Stamp, long Echo, ulong Hash, int Count, bool Whole, bool WantsWhole, VouchChange[] Changes)
{
    private const int ChangeBytes = 4 + 8;

    public void WriteTo(WireWriter to)
    {
        to.I64(Process);
        to.I64(Stamp);
        to.I64(Echo);
        to.I64((long)Hash);
        to.I32(Count);
        to.Bool(Whole);
        to.Bool(WantsWhole);
        to.I32(Changes.Length);
        foreach (var change in Changes)
        {
            to.I32(change.Shard);
            to.I64(change.Term);
        }
    }

    /// <summary>Throws <see cref="WireFormatException"/>.</summary>
    public static NodeHeartbeat Read(ReadOnlyMemory<byte> body)
    {
        var from = new WireReader(body);
        var (process, stamp, echo, hash, count) = (from.I64(), from.I64(), from.I64(), from.U64(), from.I32());
        var (whole, wants) = (from.Bool(), from.Bool());
        int changes = from.I32();
        if (changes < 0 || (long)changes * ChangeBytes != from.Remaining)
            throw new WireFormatException($"{changes} changes do not fill {from.Remaining} bytes");
        var list = new VouchChange[changes];
        for (int i = 0; i < changes; i++) list[i] = new VouchChange(from.I32(), from.I64());
        from.End();
        return new NodeHeartbeat(process, stamp, echo, hash, count, whole, wants, list);
    }
}
