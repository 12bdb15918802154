namespace Cluster.Commands.Geo;

/// <summary>
/// A cell of the grid that halves the map <paramref name="Level"/> times in both directions. Its geohash interleaves the bits of column and
/// row, so the places in a cell have a contiguous range of scores.
/// </summary>
internal readonly record struct GeoCell(uint Column, uint Row, int Level)
{
    public const int LevelMax = 26;

    public ulong Hash => (Spread(Column) << 1) | Spread(Row);

    public double West => Edge(Column, GeoPoint.LongitudeMax);

    public double East => Edge(Column + 1.0, GeoPoint.LongitudeMax);

    public double South => Edge(Row, GeoPoint.LatitudeMax);

    public double North => Edge(Row + 1.0, GeoPoint.LatitudeMax);

    /// <summary>The lowest score in the cell, and the lowest one after it.</summary>
    public (double Start, double End) Scores => (Hash << (2 * (LevelMax - Level)), (Hash + 1) << (2 * (LevelMax - Level)));

    /// <param name="latitudeMax">Where the map ends. A standard geohash has 90.</param>
    public static GeoCell Around(GeoPoint point, int level, double latitudeMax = GeoPoint.LatitudeMax) =>
        new(IndexOf(point.Longitude, GeoPoint.LongitudeMax, level), IndexOf(point.Latitude, latitudeMax, level), level);

    public static GeoCell OfHash(ulong hash) => new(Gather(hash >> 1), Gather(hash), LevelMax);

    /// <summary>The grid wraps around at its edges.</summary>
    public GeoCell Neighbour(int east, int north) => new(Moved(Column, east), Moved(Row, north), Level);

    private static uint IndexOf(double degrees, double max, int level) => (uint)((degrees + max) / (2 * max) * (1 << level));

    /// <summary>Moves bit n to bit 2n.</summary>
    private static ulong Spread(uint index)
    {
        ulong bits = index;
        for (int width = 16; width > 0; width /= 2) bits = (bits | (bits << width)) & AlternatingMask(width);
        return bits;
    }

    /// <summary>Moves bit 2n to bit n.</summary>
    private static uint Gather(ulong bits)
    {
        for (int width = 1; width <= 16; width *= 2)
        {
            bits &= AlternatingMask(width);
            bits |= bits >> width;
        }

        return (uint)bits;
    }

    /// <summary>That many ones, then as many zeros, and so on from the lowest bit.</summary>
    private static ulong AlternatingMask(int width) => ulong.MaxValue / ((1UL << width) + 1);

    private double Edge(double index, double max) => index / (1 << Level) * (2 * max) - max;

    private uint Moved(uint index, int by) => by == 0 ? index : (uint)(index + by) & ((1u << Level) - 1);
}
