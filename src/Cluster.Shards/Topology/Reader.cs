using System.Collections.Immutable;
using System.Globalization;
using Cluster.Commands.Keys;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>A node that follows shards without a vote (docs/design/membership.md#readers).</summary>
/// <param name="Databases">Bit N is database N. It follows the meta shard, and every shard with keys of these.</param>
/// <param name="IsPromoted">It is a voter now. It keeps its copies until the planner has chosen those that are to vote.</param>
internal sealed record Reader(Guid Node, int Databases, bool IsPromoted = false)
{
    public const int AllDatabases = ushort.MaxValue;

    private const int Bytes = 21;

    /// <summary>An empty list means all. Null if one is no database.</summary>
    public static int? DatabasesOf(IEnumerable<string> numbers)
    {
        int databases = 0;
        foreach (string text in numbers)
        {
            if (!int.TryParse(text, CultureInfo.InvariantCulture, out int number) || (uint)number >= Commands.Keys.Databases.Usual)
                return null;
            databases |= 1 << number;
        }

        return databases == 0 ? AllDatabases : databases;
    }

    /// <summary>For people. Null if it follows all.</summary>
    public static string? TextOf(int databases) => databases == AllDatabases ? null
        : string.Join(',', Enumerable.Range(0, Commands.Keys.Databases.Usual).Where(number => (databases >> number & 1) != 0));

    public bool Follows(ShardMap map, int shard) =>
        shard == ShardId.Meta || (map.Runs(shard) && ((map[shard].Keys.Whole | map[shard].Keys.Spread) & Databases) != 0);

    public static void Write(WireWriter to, ImmutableArray<Reader> readers)
    {
        to.I32(readers.Length);
        foreach (var reader in readers)
        {
            to.Guid(reader.Node);
            to.I32(reader.Databases);
            to.Bool(reader.IsPromoted);
        }
    }

    public static ImmutableArray<Reader> ReadAll(ref WireReader from)
    {
        var readers = ImmutableArray.CreateBuilder<Reader>(from.Count(Bytes));
        for (int i = readers.Capacity; i > 0; i--) readers.Add(new Reader(from.Guid(), from.I32(), from.Bool()));
        return readers.MoveToImmutable();
    }
}
