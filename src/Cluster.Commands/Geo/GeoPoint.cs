namespace Cluster.Commands.Geo;

/// <summary>A place on a spherical earth, in degrees. The constants and the order of operations give Redis's digits.</summary>
internal readonly record struct GeoPoint(double Longitude, double Latitude)
{
    public const double LongitudeMax = 180;

    /// <summary>Where the square map of the Mercator projection ends.</summary>
    public const double LatitudeMax = 85.05112878;

    public const double EarthRadiusMeters = 6372797.560856;
    public const double RadiansPerDegree = Math.PI / 180;

    public bool IsValid => Math.Abs(Longitude) <= LongitudeMax && Math.Abs(Latitude) <= LatitudeMax;

    /// <summary>Its score in a sorted set: the geohash of its smallest cell.</summary>
    public double Score => GeoCell.Around(this, GeoCell.LevelMax).Hash;

    /// <summary>The middle of the cell that a score stands for.</summary>
    public static GeoPoint OfScore(double score)
    {
        var cell = GeoCell.OfHash((ulong)(long)score);
        return new GeoPoint(
            Math.Clamp((cell.West + cell.East) / 2, -LongitudeMax, LongitudeMax),
            Math.Clamp((cell.South + cell.North) / 2, -LatitudeMax, LatitudeMax));
    }

    /// <summary>The distance along a meridian.</summary>
    public double MetersToLatitude(double latitude) =>
        EarthRadiusMeters * Math.Abs(latitude * RadiansPerDegree - Latitude * RadiansPerDegree);

    /// <summary>The haversine formula.</summary>
    public double MetersTo(GeoPoint other)
    {
        double across = Math.Sin((other.Longitude * RadiansPerDegree - Longitude * RadiansPerDegree) / 2);
        if (across == 0) return MetersToLatitude(other.Latitude);
        double from = Latitude * RadiansPerDegree, to = other.Latitude * RadiansPerDegree;
        double along = Math.Sin((to - from) / 2);
        double haversine = along * along + Math.Cos(from) * Math.Cos(to) * across * across;
        return 2 * EarthRadiusMeters * Math.Asin(Math.Sqrt(Math.Min(haversine, 1)));
    }
}
