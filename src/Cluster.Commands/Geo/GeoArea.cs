namespace Cluster.Commands.Geo;

/// <summary>A circle, box or polygon around a centre. Its measures are meters from the centre to the edge.</summary>
internal readonly record struct GeoArea(GeoPoint Centre, bool IsBox, double HalfWidth, double HalfHeight, GeoPolygon? Polygon = null)
{
    public const int CellsMax = 9;

    /// <summary>Half of the equator in the Mercator projection.</summary>
    private const double HalfMapMeters = 20037726.37;

    /// <summary>A cell and its neighbours, in the order in which Redis returns unsorted results.</summary>
    private static readonly (int East, int North)[] Directions =
        [(0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];

    public bool Contains(GeoPoint point, out double meters)
    {
        meters = Centre.MetersTo(point);
        if (Polygon is { } polygon) return polygon.Contains(point);
        if (!IsBox) return meters <= HalfWidth;
        return point.MetersToLatitude(Centre.Latitude) <= HalfHeight
            && point.MetersTo(Centre with { Latitude = point.Latitude }) <= HalfWidth;
    }

    /// <summary>Finds distinct cells that together cover the area. Returns their number.</summary>
    public int Cover(Span<GeoCell> cells)
    {
        var (west, south, east, north) = Polygon?.Bounds() ?? Bounds();
        var middle = GeoCell.Around(Centre, EstimateLevel());
        // The estimate is at most one level off, except for a polygon, whose centre may lie anywhere.
        for (bool mayWiden = true; mayWiden && middle.Level > 1; mayWiden = Polygon is not null)
        {
            bool reachesFurther = middle.Neighbour(0, 1).North < north || middle.Neighbour(0, -1).South > south
                || middle.Neighbour(1, 0).East < east || middle.Neighbour(-1, 0).West > west;
            if (!reachesFurther) break;
            middle = GeoCell.Around(Centre, middle.Level - 1);
        }

        int count = 0;
        foreach (var direction in Directions)
        {
            bool isOutside = (direction.North > 0 && middle.North > north) || (direction.North < 0 && middle.South < south)
                || (direction.East > 0 && middle.East > east) || (direction.East < 0 && middle.West < west);
            var cell = middle.Neighbour(direction.East, direction.North);
            if ((middle.Level == 1 || !isOutside) && !cells[..count].Contains(cell)) cells[count++] = cell;
        }

        return count;
    }

    /// <summary>In degrees. The area spans the most longitudes at its edge towards the nearer pole.</summary>
    private (double West, double South, double East, double North) Bounds()
    {
        double latitudes = HalfHeight / GeoPoint.EarthRadiusMeters / GeoPoint.RadiansPerDegree;
        double polarEdge = (Math.Abs(Centre.Latitude) + latitudes) * GeoPoint.RadiansPerDegree;
        double longitudes = HalfWidth / GeoPoint.EarthRadiusMeters / Math.Cos(polarEdge) / GeoPoint.RadiansPerDegree;
        return (Centre.Longitude - longitudes, Centre.Latitude - latitudes, Centre.Longitude + longitudes, Centre.Latitude + latitudes);
    }

    /// <summary>A level whose cells are larger than the area. They get narrower towards the poles.</summary>
    private int EstimateLevel()
    {
        double reach = IsBox ? Math.Sqrt(HalfWidth * HalfWidth + HalfHeight * HalfHeight) : HalfWidth;
        if (reach == 0) return GeoCell.LevelMax;
        int level = Math.Abs(Centre.Latitude) switch { > 80 => -3, > 66 => -2, _ => -1 };
        for (; reach < HalfMapMeters && level < GeoCell.LevelMax; reach *= 2) level++;
        return Math.Max(level, 1);
    }
}
