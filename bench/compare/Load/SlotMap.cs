using System.Globalization;
using System.Net;
using System.Text;

namespace Cluster.Bench.Compare.Load;

/// <summary>The leader of each shard, from CLUSTER SLOTS.</summary>
internal sealed class SlotMap
{
    private const int Slots = 16384;

    private readonly (int First, int Last, DnsEndPoint Leader)[] _ranges;

    public SlotMap(Target target) => _ranges =
    [
        .. ((object[])Resp.Call(target, target.Addresses[0], "CLUSTER", "SLOTS")!).Cast<object[]>()
            .Select(range => (Number(range[0]), Number(range[1]), Address((object[])range[2]))).OrderBy(range => range.Item1),
    ];

    /// <summary>The numbers below <paramref name="keys"/>, by the node that leads their key.</summary>
    public (DnsEndPoint Address, int[] Keys)[] Split(int keys)
    {
        var leaders = new DnsEndPoint?[Slots];
        foreach (var (first, last, leader) in _ranges) leaders.AsSpan(first..(last + 1)).Fill(leader);
        byte[] name = Encoding.ASCII.GetBytes(Work.KeyPrefix + new string('0', Work.Digits));
        return [.. Enumerable.Range(0, keys).GroupBy(LeaderOf).Select(group => (group.Key, group.ToArray()))];

        DnsEndPoint LeaderOf(int key)
        {
            Work.WriteNumber(name.AsSpan(Work.KeyPrefix.Length), key);
            return leaders[SlotOf(name)] ?? throw new IOException("a shard has no leader");
        }
    }

    /// <summary>For a key without a hash tag.</summary>
    public static int SlotOf(ReadOnlySpan<byte> key)
    {
        ushort crc = 0;
        foreach (byte next in key)
        {
            crc ^= (ushort)(next << 8);
            for (int bit = 0; bit < 8; bit++) crc = (ushort)(crc << 1 ^ (crc >> 15) * 0x1021);
        }

        return crc % Slots;
    }

    private static int Number(object reply) => int.Parse((string)reply, CultureInfo.InvariantCulture);

    private static DnsEndPoint Address(object[] node) => new((string)node[0], Number(node[1]));
}
