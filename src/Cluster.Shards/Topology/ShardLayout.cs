using System.Collections.Immutable;
using Cluster.Commands.Protocol;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>The part of the topology that moves change. It is null until the first.</summary>
/// <param name="IsForced">The newest move goes on although a command would get CROSSSLOT after it.</param>
/// <param name="BytesPerSecond">Limits its copy. 0: no limit.</param>
/// <param name="Cancellation">Why it is to be cancelled, or was. Empty otherwise. A move that was sealed before finishes anyway.</param>
/// <param name="EndedAt">When the last move ended that has left retired shards, in µs of cluster time.</param>
internal sealed record ShardLayout(ShardMap Map, bool IsForced = false, long BytesPerSecond = 0, string Cancellation = "", long EndedAt = 0)
{
    private const int ShardBytes = 21;

    public static void Write(WireWriter to, KeyRange keys)
    {
        to.I32(keys.Whole | (keys.Spread << 16));
        to.I32(keys.First);
        to.I32(keys.Last);
    }

    public static KeyRange ReadRange(ref WireReader from)
    {
        var (databases, first, last) = (from.I32(), from.I32(), from.I32());
        return first < 0 || last < first || last >= HashSlot.Count
            ? throw new WireFormatException($"a shard with the hash slots {first} to {last}")
            : new KeyRange((ushort)databases, (ushort)(databases >> 16), first, last);
    }

    public static ShardLayout Read(ref WireReader from)
    {
        var shards = ImmutableArray.CreateBuilder<MappedShard>(from.Count(ShardBytes));
        for (int i = shards.Capacity; i > 0; i--)
        {
            shards.Add(new MappedShard(ReadRange(ref from), (ShardLife)from.U8(), from.I32(), from.I32()));
            if (shards[^1].Life > ShardLife.Gone) throw new WireFormatException($"unknown life {shards[^1].Life} of a shard");
        }

        return new ShardLayout(new ShardMap(shards.MoveToImmutable()), from.Bool(), from.I64(), from.Text(), from.I64());
    }

    public void Write(WireWriter to)
    {
        to.I32(Map.Shards.Length);
        foreach (var shard in Map.Shards)
        {
            Write(to, shard.Keys);
            to.U8((byte)shard.Life);
            to.I32(shard.BornIn);
            to.I32(shard.LeftIn);
        }

        to.Bool(IsForced);
        to.I64(BytesPerSecond);
        to.Text(Cancellation);
        to.I64(EndedAt);
    }
}
