using System.Globalization;
using Cluster.Commands.Keys;

namespace Cluster.Commands.Placement;

/// <summary>The keys of one shard. They never change: a move puts other shards in its place (docs/design/moves.md).</summary>
/// <param name="Whole">A <see cref="Databases.BitOf">bit</see> for each database of which it has all keys.</param>
/// <param name="Spread">
/// A bit for each database of which it has the hash slots from <paramref name="First"/> to <paramref name="Last"/>.
/// </param>
internal readonly record struct KeyRange(ushort Whole, ushort Spread, int First, int Last)
{
    internal const ushort AllDatabases = ushort.MaxValue;

    public static KeyRange All { get; } = new(AllDatabases, 0, 0, 0);

    /// <summary>The one form of each set of keys, so that equal sets compare equal.</summary>
    public static KeyRange Of(int whole, int spread, int first, int last) =>
        spread == 0 || last < first ? new((ushort)whole, 0, 0, 0)
        : last - first + 1 == HashSlot.Count ? new((ushort)(whole | spread), 0, 0, 0)
        : new((ushort)whole, (ushort)spread, first, last);

    internal static KeyRange OfDatabase(int database) => new((ushort)Databases.BitOf(database), 0, 0, 0);

    /// <summary>The hash slot of that key.</summary>
    internal static KeyRange OfKey(int database, ReadOnlySpan<byte> name)
    {
        int slot = HashSlot.Of(name);
        return Of(0, Databases.BitOf(database), slot, slot);
    }

    /// <summary>That of a shard of a new cluster.</summary>
    public static KeyRange Initial(int shard, int shards) =>
        Of(shard == 0 ? AllDatabases & ~1 : 0, 1, HashSlot.FirstOf(shard, shards), HashSlot.FirstOf(shard + 1, shards) - 1);

    public bool HasWhole(int database) => (Whole & Databases.BitOf(database)) != 0;

    /// <summary>Whether it has the database, or a part of it.</summary>
    public bool Has(int database) => ((Whole | Spread) & Databases.BitOf(database)) != 0;

    public bool Owns(int database, ReadOnlySpan<byte> name) => HasWhole(database) || (Has(database) && Owns(database, HashSlot.Of(name)));

    public bool Owns(int database, int slot) => SlotsOf(database) is var (first, last) && first <= slot && slot <= last;

    /// <summary>The last is below the first if it has nothing of the database.</summary>
    public (int First, int Last) SlotsOf(int database) =>
        HasWhole(database) ? (0, HashSlot.Count - 1) : Has(database) ? (First, Last) : (0, -1);

    public bool Overlaps(KeyRange other, int database) => CommonSlots(other, database) > 0;

    internal int CommonSlots(KeyRange other, int database)
    {
        var (own, others) = (SlotsOf(database), other.SlotsOf(database));
        return Math.Max(0, Math.Min(own.Last, others.Last) - Math.Max(own.First, others.First) + 1);
    }

    /// <summary>Whether it has all that the other has of this database.</summary>
    public bool Contains(KeyRange other, int database) =>
        !other.Has(database) || (Owns(database, other.SlotsOf(database).First) && Owns(database, other.SlotsOf(database).Last));

    internal bool Contains(KeyRange other)
    {
        for (int database = 0; database < Databases.Usual; database++)
            if (!Contains(other, database)) return false;
        return true;
    }

    public bool Overlaps(KeyRange other)
    {
        for (int database = 0; database < Databases.Usual; database++)
            if (Overlaps(other, database)) return true;
        return false;
    }

    /// <summary>For people: "slots 0-5461 of database 0, and databases 1 and higher".</summary>
    public override string ToString() => Spread == 0 ? TextOf(Whole)
        : string.Create(CultureInfo.InvariantCulture, $"slots {First}-{Last} of {TextOf(Spread)}")
            + (Whole == 0 ? "" : ", and " + TextOf(Whole));

    private static string TextOf(int databases)
    {
        List<string> runs = [];
        for (int first = 0, last; first < Databases.Usual; first = last + 1)
        {
            for (last = first; (databases >> last & 3) == 3;) last++;
            if ((databases >> first & 1) == 0) continue;
            if (last == Databases.Usual - 1) runs.Add(string.Create(CultureInfo.InvariantCulture, $"{first} and higher"));
            else runs.Add(string.Create(CultureInfo.InvariantCulture, $"{first}{(last > first ? -last : null)}"));
        }

        bool isOne = int.PopCount(databases) == 1 && databases != Databases.BitOf(Databases.Usual);
        return (isOne ? "database " : "databases ") + string.Join(",", runs);
    }
}
