using System.Runtime.InteropServices;

namespace Cluster.Commands.Geo;

/// <summary>The corners of a polygon, in a rented buffer. As in Valkey, its edges are straight in longitude and latitude.</summary>
internal readonly struct GeoPolygon(ByteBuffer corners)
{
    public ReadOnlySpan<GeoPoint> Corners => MemoryMarshal.Cast<byte, GeoPoint>(corners.Span);

    public void Add(GeoPoint corner) => corners.Append(MemoryMarshal.AsBytes(new ReadOnlySpan<GeoPoint>(in corner)));

    /// <summary>A point is inside if an odd number of edges pass east of it.</summary>
    public bool Contains(GeoPoint point)
    {
        var (isInside, to) = (false, Corners[^1]);
        foreach (var from in Corners)
        {
            isInside ^= from.Latitude > point.Latitude != to.Latitude > point.Latitude && point.Longitude
                < (to.Longitude - from.Longitude) * (point.Latitude - from.Latitude) / (to.Latitude - from.Latitude) + from.Longitude;
            to = from;
        }

        return isInside;
    }

    public (double West, double South, double East, double North) Bounds()
    {
        var (west, south, east, north) = (180.0, 90.0, -180.0, -90.0);
        foreach (var (x, y) in Corners)
            (west, south, east, north) = (Math.Min(west, x), Math.Min(south, y), Math.Max(east, x), Math.Max(north, y));
        return (west, south, east, north);
    }

    /// <summary>Distances count from the mean direction of the corners, seen from the middle of the earth.</summary>
    public GeoArea ToArea()
    {
        double x = 0, y = 0, z = 0;
        foreach (var corner in Corners)
        {
            var (longitude, latitude) = (corner.Longitude * GeoPoint.RadiansPerDegree, corner.Latitude * GeoPoint.RadiansPerDegree);
            x += Math.Cos(latitude) * Math.Cos(longitude);
            y += Math.Cos(latitude) * Math.Sin(longitude);
            z += Math.Sin(latitude);
        }

        var centre = new GeoPoint(
            Math.Atan2(y, x) / GeoPoint.RadiansPerDegree,
            Math.Clamp(Math.Atan2(z, double.Hypot(x, y)) / GeoPoint.RadiansPerDegree, -GeoPoint.LatitudeMax, GeoPoint.LatitudeMax - 1e-9));
        var (west, south, east, north) = Bounds();
        double reach = 0;
        foreach (var corner in (ReadOnlySpan<GeoPoint>)[new(west, south), new(west, north), new(east, south), new(east, north)])
            reach = Math.Max(reach, centre.MetersTo(corner));
        return new GeoArea(centre, IsBox: false, reach, reach, this);
    }
}
