using System.Buffers.Text;

namespace Cluster.Commands.Geo;

/// <summary>Reads places and units from arguments, and writes places and distances with Redis's digits.</summary>
internal static class GeoText
{
    /// <summary>Reads a longitude, and the latitude after it.</summary>
    public static bool TryPoint(this ref CommandCall call, int index, out GeoPoint point)
    {
        point = default;
        if (!call.TryDouble(index, out double longitude) || !call.TryDouble(index + 1, out double latitude)) return false;
        point = new GeoPoint(longitude, latitude);
        return point.IsValid || call.Fail($"ERR invalid longitude,latitude pair {InError(longitude)},{InError(latitude)}");
    }

    /// <param name="meters">The length of the unit.</param>
    public static bool TryUnit(this ref CommandCall call, int index, out double meters)
    {
        meters = call.Is(index, "M"u8) ? 1
            : call.Is(index, "KM"u8) ? 1000
            : call.Is(index, "FT"u8) ? 0.3048
            : call.Is(index, "MI"u8) ? 1609.34
            : 0;
        return meters > 0 || call.Fail("ERR unsupported unit provided. please use M, KM, FT, MI"u8);
    }

    /// <summary>A bulk with four decimals.</summary>
    public static void Distance(this ref RespOutput reply, double distance)
    {
        var (whole, fraction) = Math.DivRem((long)Math.Round(distance * 10_000), 10_000);
        Span<byte> text = stackalloc byte[StrictInteger.LengthMax + 5];
        int point = StrictInteger.Format(whole, text);
        text[point] = (byte)'.';
        Utf8Formatter.TryFormat(fraction, text[(point + 1)..], out int decimals, new('D', 4));
        reply.Bulk(text[..(point + 1 + decimals)]);
    }

    /// <param name="scratch">Is overwritten.</param>
    public static void Point(this ref RespOutput reply, GeoPoint point, ByteBuffer scratch)
    {
        reply.ArrayHeader(2);
        Degrees(ref reply, point.Longitude, scratch);
        Degrees(ref reply, point.Latitude, scratch);
    }

    private static void Degrees(ref RespOutput reply, double degrees, ByteBuffer text)
    {
        text.Clear();
        LongDouble.Of(degrees).Format(text);
        if (reply.Protocol == 2)
        {
            reply.Bulk(text.Span);
            return;
        }

        reply.Raw(","u8);
        reply.Raw(text.Span);
        reply.Raw("\r\n"u8);
    }

    private static string InError(double degrees) =>
        double.IsFinite(degrees) ? FormattableString.Invariant($"{degrees:F6}") : degrees > 0 ? "inf" : "-inf";
}
