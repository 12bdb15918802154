using System.Globalization;
using System.Text;
using Cluster.Commands.Keys;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Reports;
using ClusterConnections;

namespace Cluster.Shards.Topology.Moves;

/// <summary>What the copies of a move take on each node while the parents still exist, and whether they fit. Pure.</summary>
internal sealed class MoveCost
{
    public const string Fits = "it fits", DoesNotFit = "the move does not fit";

    /// <summary>About what a replica takes before it has any keys.</summary>
    private const long ReplicaBytes = 256 << 10;

    /// <summary>What a replica under load should have beyond that.</summary>
    private const long BusyBytes = (4 << 20) - ReplicaBytes;

    private readonly TopologyContent _planned;
    private readonly Func<int, (ShardSize Size, int Databases)> _contentOf;
    private readonly NodeCost[] _nodes;

    /// <param name="planned">With the move under way.</param>
    /// <param name="contentOf">A parent's size, and a bit for each database with keys there.</param>
    /// <param name="reportOf">Of a node that gets children.</param>
    public MoveCost(TopologyContent planned, Func<int, (ShardSize Size, int Databases)> contentOf, Func<Guid, MemoryReport?> reportOf)
    {
        (_planned, _contentOf) = (planned, contentOf);
        _nodes =
        [
            .. from node in planned.Nodes
            let children = planned.Map.Children.Where(child => planned.Placements[child].Contains(node.Id)).ToArray()
            where children.Length > 0
            let report = reportOf(node.Id)
            orderby node.Name
            select new NodeCost(
                node.Name, DiskNeed(children), report?.DiskRoom ?? long.MaxValue,
                Need(children, static size => size.KeyBytes) + (children.Length * ReplicaBytes),
                report?.SpareKeyBytes() ?? long.MaxValue, children.Length),
        ];
    }

    private sealed record NodeCost(string Name, long Disk, long DiskRoom, long Memory, long MemoryRoom, int Shards);

    /// <summary>They come before the verdict of a dry run.</summary>
    public IEnumerable<string> Warnings { get; init; } = [];

    /// <summary>Empty if it fits.</summary>
    public string Refusal =>
        Array.Find(_nodes, static node => node.Disk > Math.Max(0, node.DiskRoom)) is { } full
            ? Lacks(full.Name, "disk space", full.Disk, full.DiskRoom)
        : Array.Find(_nodes, static node => node.Memory > Math.Max(0, node.MemoryRoom)) is { } tight
            ? Lacks(tight.Name, "memory for keys and shards", tight.Memory, tight.MemoryRoom)
        : "";

    public static string SizeText(long bytes) => bytes switch
    {
        long.MaxValue => "unknown",
        < 10L << 20 => $"{(Math.Max(0, bytes) + 1023) >> 10} KiB",
        < 10L << 30 => $"{bytes >> 20} MiB",
        _ => $"{bytes >> 30} GiB",
    };

    /// <summary>The reply to a dry run, for people.</summary>
    public override string ToString()
    {
        var (map, text) = (_planned.Map, new StringBuilder());
        foreach (int parent in map.Parents)
            Line($"retires shard {parent}: {map[parent].Keys}; {SizeText(_contentOf(parent).Size.AllBytes)}");
        foreach (int child in map.Children)
        {
            string nodes = string.Join(", ", _planned.Placements[child].Select(node => _planned.Find(node)!.Name));
            Line($"creates shard {child}: {map[child].Keys}; up to {SizeText(DiskNeed([child]))} on {nodes}");
        }

        foreach (int shard in map.Serving.Except(map.Parents)) Line($"keeps shard {shard}: {map[shard].Keys}");
        foreach (var node in _nodes)
            Line($"{node.Name} needs up to {SizeText(node.Disk)} of disk ({SizeText(node.DiskRoom)} to spare) "
                + $"and {SizeText(node.Memory)} of memory ({SizeText(node.MemoryRoom)} to spare)");
        foreach (var node in _nodes.Where(static node => node.Memory + (node.Shards * BusyBytes) > node.MemoryRoom))
            Line($"{node.Name} may lack memory if its new shards are all busy: that takes {SizeText(node.Shards * BusyBytes)} more");
        foreach (string warning in Warnings) Line(warning);
        Line(Refusal.Length == 0 ? Fits : RedisError.TextOf(Refusal));
        return text.ToString();

        void Line(string line) => text.Append(CultureInfo.InvariantCulture, $"{line}\r\n");
    }

    private static string Lacks(string node, string what, long need, long room) =>
        $"ERR {DoesNotFit}: {node} needs up to {SizeText(need)} of {what} for the copy, and has {SizeText(room)} to spare. "
        + "Add nodes or room, or split one shard at a time";

    /// <summary>A SQLite database or bucket follows one hash slot of database 0, so any such child may get them all.</summary>
    private long DiskNeed(int[] children)
    {
        var map = _planned.Map;
        var reached = map.Parents.Where(parent => children.Any(child => map[child].Keys.Overlaps(map[parent].Keys, database: 0)));
        return Need(children, static size => size.Bytes) + reached.Sum(parent => _contentOf(parent).Size.SystemBytes);
    }

    /// <summary>
    /// A size does not show how it is divided among a shard's databases. So it counts as that of the database of which those children get
    /// the most. Keys are taken to be even over the hash slots.
    /// </summary>
    private long Need(int[] children, Func<ShardSize, long> of) => _planned.Map.Parents.Sum(parent =>
    {
        var ((size, databases), keys) = (_contentOf(parent), _planned.Map[parent].Keys);
        double share = 0;
        for (int database = 0; database < Databases.Usual; database++)
        {
            // Database 0 also stands for the system keys, which follow it.
            if (!keys.Has(database) || (database > 0 && (databases >> database & 1) == 0)) continue;
            var (first, last) = keys.SlotsOf(database);
            int slots = 0;
            foreach (int child in children)
                if (_planned.Map[child].Keys.SlotsOf(database) is var (from, to))
                    slots += Math.Max(0, Math.Min(last, to) - Math.Max(first, from) + 1);
            share = Math.Max(share, slots / (last - first + 1.0));
        }

        return (long)(share * of(size));
    });
}
