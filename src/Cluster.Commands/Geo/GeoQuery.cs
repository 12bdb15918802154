using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Geo;

/// <summary>How a command names its area.</summary>
internal enum GeoForm
{
    /// <summary>By options, like GEOSEARCH.</summary>
    Search,
    AroundPoint,
    AroundMember,
}

/// <summary>The arguments of GEOSEARCH, GEORADIUS and their variants.</summary>
internal struct GeoQuery(GeoForm form, bool mayStore, SortedSet set)
{
    private bool _isFromMember, _isFromPoint, _isByRadius;

    public GeoArea Area { get; private set; }

    /// <summary>The length of the unit of distances.</summary>
    public double UnitMeters { get; private set; }

    public bool WithDistance { get; private set; }

    public bool WithHash { get; private set; }

    public bool WithPoint { get; private set; }

    /// <summary>1 for the nearest first, -1 for the farthest first, and 0 for any order.</summary>
    public int Order { get; private set; }

    /// <summary>0 for no limit.</summary>
    public long Count { get; private set; }

    /// <summary>The search may stop once it has found <see cref="Count"/> members.</summary>
    public bool TakesAny { get; private set; }

    /// <summary>The argument that names the key for the result; 0 if there is none.</summary>
    public int Destination { get; private set; } = form == GeoForm.Search && mayStore ? 1 : 0;

    public bool StoresDistance { get; private set; }

    public bool TryParse(ref CommandCall call)
    {
        if (form == GeoForm.AroundPoint && !(TryFromPoint(ref call, 2) && TryRadius(ref call, 4))) return false;
        if (form == GeoForm.AroundMember && set.Count > 0 && !(TryFromMember(ref call, 2) && TryRadius(ref call, 3))) return false;
        for (int i = form switch { GeoForm.AroundPoint => 6, GeoForm.AroundMember => 5, _ => 2 + Destination }; i < call.Count; i++)
            if (!TryParseOption(ref call, ref i)) return false;
        if (Count > 0 && Order == 0 && !TakesAny) Order = 1;
        return TryCheck(ref call);
    }

    private readonly bool TryCheck(ref CommandCall call)
    {
        if (Destination > 0 && (WithDistance || WithHash || WithPoint))
        {
            string subject = form == GeoForm.Search ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
            return call.Fail($"ERR {subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
        }

        if (form == GeoForm.Search && !_isFromMember && !_isFromPoint && Area.Polygon is null)
            return call.Fail($"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {call.Arguments.Text(0)}");
        if (form == GeoForm.Search && !_isByRadius && !Area.IsBox && Area.Polygon is null)
            return call.Fail($"ERR exactly one of BYRADIUS and BYBOX can be specified for {call.Arguments.Text(0)}");
        return !TakesAny || Count > 0 || call.Fail("ERR the ANY argument requires COUNT argument"u8);
    }

    /// <summary>Moves the index to the option's last argument.</summary>
    private bool TryParseOption(ref CommandCall call, ref int i)
    {
        if (call.Is(i, "WITHDIST"u8)) WithDistance = true;
        else if (call.Is(i, "WITHHASH"u8)) WithHash = true;
        else if (call.Is(i, "WITHCOORD"u8)) WithPoint = true;
        else if (call.Is(i, "ANY"u8)) TakesAny = true;
        else if (call.Is(i, "ASC"u8)) Order = 1;
        else if (call.Is(i, "DESC"u8)) Order = -1;
        else if (Takes(call, ref i, "COUNT"u8, 1)) return TryCount(ref call, i);
        else if (form == GeoForm.Search) return TryParseSearchOption(ref call, ref i);
        else if (mayStore && Takes(call, ref i, "STORE"u8, 1)) (Destination, StoresDistance) = (i, false);
        else if (mayStore && Takes(call, ref i, "STOREDIST"u8, 1)) (Destination, StoresDistance) = (i, true);
        else return call.FailSyntax();
        return true;
    }

    private bool TryParseSearchOption(ref CommandCall call, ref int i)
    {
        if (mayStore && call.Is(i, "STOREDIST"u8)) return StoresDistance = true;
        if (Area.Polygon is not null) return call.FailSyntax();
        if (!_isFromPoint && Takes(call, ref i, "FROMMEMBER"u8, 1)) return TryFromMember(ref call, i);
        if (!_isFromMember && Takes(call, ref i, "FROMLONLAT"u8, 2)) return TryFromPoint(ref call, i - 1);
        if (!Area.IsBox && Takes(call, ref i, "BYRADIUS"u8, 2)) return TryRadius(ref call, i - 1);
        if (!_isByRadius && Takes(call, ref i, "BYBOX"u8, 3)) return TryBox(ref call, i - 2);
        bool hasArea = _isFromMember || _isFromPoint || _isByRadius || Area.IsBox;
        return !hasArea && Takes(call, ref i, "BYPOLYGON"u8, 1) ? TryPolygon(ref call, ref i) : call.FailSyntax();
    }

    private bool TryPolygon(ref CommandCall call, ref int i)
    {
        if (!call.TryInteger(i, out long corners, "ERR invalid number of vertices"u8)) return false;
        if (corners < 3 || corners > (call.Count - i - 1) / 2) return call.Fail("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"u8);
        var polygon = new GeoPolygon(call.Keys.RentBuffer());
        for (; corners > 0; corners--, i += 2)
        {
            call.Keys.Spend(4);
            if (!call.TryPoint(i + 1, out var corner)) return false;
            polygon.Add(corner);
        }

        (Area, UnitMeters) = (polygon.ToArea(), 1);
        return true;
    }

    /// <summary>If the word stands there with that many arguments, it moves the index to the last of them.</summary>
    private static bool Takes(in CommandCall call, ref int i, scoped ReadOnlySpan<byte> word, int arguments)
    {
        if (i + arguments >= call.Count || !call.Is(i, word)) return false;
        i += arguments;
        return true;
    }

    private bool TryCount(ref CommandCall call, int index)
    {
        if (!call.TryInteger(index, out long count)) return false;
        Count = count;
        return count > 0 || call.Fail("ERR COUNT must be > 0"u8);
    }

    private bool TryFromPoint(ref CommandCall call, int index)
    {
        if (!call.TryPoint(index, out var centre)) return false;
        (Area, _isFromPoint) = (Area with { Centre = centre }, true);
        return true;
    }

    private bool TryFromMember(ref CommandCall call, int index)
    {
        if (!set.TryScore(call[index], out double score) && set.Count > 0) return call.Fail("ERR could not decode requested zset member"u8);
        (Area, _isFromMember) = (Area with { Centre = GeoPoint.OfScore(score) }, true);
        return true;
    }

    private bool TryRadius(ref CommandCall call, int index)
    {
        if (!call.TryDouble(index, out double radius, "ERR need numeric radius"u8)) return false;
        if (radius < 0) return call.Fail("ERR radius cannot be negative"u8);
        if (!call.TryUnit(index + 1, out double unit)) return false;
        (Area, UnitMeters, _isByRadius) = (new GeoArea(Area.Centre, IsBox: false, radius * unit, radius * unit), unit, true);
        return true;
    }

    private bool TryBox(ref CommandCall call, int index)
    {
        if (!call.TryDouble(index, out double width, "ERR need numeric width"u8)) return false;
        if (!call.TryDouble(index + 1, out double height, "ERR need numeric height"u8)) return false;
        if (width < 0 || height < 0) return call.Fail("ERR height or width cannot be negative"u8);
        if (!call.TryUnit(index + 2, out double unit)) return false;
        (Area, UnitMeters) = (new GeoArea(Area.Centre, IsBox: true, width * unit / 2, height * unit / 2), unit);
        return true;
    }
}
