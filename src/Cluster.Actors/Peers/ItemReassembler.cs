using Cluster.Platform.Memory;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers;

/// <summary>
/// Reassembles incoming large messages, one per shard and kind. A gap in the stream drops them all, and their senders retry. Owned by the
/// link's actor.
/// </summary>
internal sealed class ItemReassembler
{
    private readonly Dictionary<(int Shard, PeerItemKind Kind), Item> _items = [];

    private sealed class Item(int total)
    {
        /// <summary>No receiver returns the array of an item that could have come whole.</summary>
        public readonly byte[] Bytes =
            total > MessageLimits.WholeBytesMax ? LargeArrays.Rent(total) : GC.AllocateUninitializedArray<byte>(total);

        public int Total => total;

        public int Filled;

        public void Drop()
        {
            if (total > MessageLimits.WholeBytesMax) LargeArrays.Return(Bytes);
        }
    }

    public void Clear()
    {
        if (_items.Count == 0) return;
        foreach (var item in _items.Values) item.Drop();
        _items.Clear();
    }

    /// <summary>
    /// Returns the whole message after its last part, otherwise empty. The caller owns the array. Throws <see cref="WireFormatException"/>.
    /// </summary>
    public ReadOnlyMemory<byte> Add(int shard, ReadOnlyMemory<byte> part, out PeerItemKind kind)
    {
        var reader = new WireReader(part);
        kind = (PeerItemKind)reader.U8();
        int total = reader.I32();
        int offset = reader.I32();
        var bytes = reader.Raw(reader.Remaining);
        if (total is <= 0 or > MessageLimits.BytesMax)
            throw new WireFormatException($"a message of {total} bytes is above the limit of {MessageLimits.BytesMax}");
        if (offset == 0)
        {
            Drop((shard, kind));
            // Without memory the message is lost, as after a gap.
            if (total <= LargeArrays.BytesMin || MemoryBudget.OfProcess.Expect(total)) _items.Add((shard, kind), new Item(total));
        }

        if (!_items.TryGetValue((shard, kind), out var item)) return default;
        if (item.Total != total || item.Filled != offset || bytes.Length > total - offset)
        {
            Drop((shard, kind));
            return default;
        }

        bytes.CopyTo(item.Bytes.AsMemory(offset));
        item.Filled += bytes.Length;
        if (item.Filled < total) return default;
        _items.Remove((shard, kind));
        return item.Bytes.AsMemory(0, total);
    }

    private void Drop((int Shard, PeerItemKind Kind) key)
    {
        if (_items.Remove(key, out var item)) item.Drop();
    }
}
