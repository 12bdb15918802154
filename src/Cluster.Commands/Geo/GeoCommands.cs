using System.Runtime.InteropServices;
using Cluster.Commands.SortedSets;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Geo;

/// <summary>A geo index is a <see cref="SortedSet"/> whose scores are geohashes.</summary>
internal static class GeoCommands
{
    private const string Unit = "<M | KM | FT | MI>";
    private const string Order = "[COUNT count [ANY]] [ASC | DESC]";
    private const string With = "[WITHCOORD] [WITHDIST] [WITHHASH]";
    private const string Store = "[STORE key | STOREDIST key]";
    private const string AroundPoint = $"key longitude latitude radius {Unit} {With} {Order}";
    private const string AroundMember = $"key member radius {Unit} {With} {Order}";
    private const string Area =
        $"<<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius {Unit} | BYBOX width height {Unit}> | "
        + "BYPOLYGON num-vertices longitude latitude longitude latitude longitude latitude [longitude latitude ...]>";

    private static readonly KeyPositions KeyAndStore = new(1, 1, Finder: FindStoreKey);

    public static readonly DataCommand[] All =
    [
        new("geoadd", -5, Write, OneKey, "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
            "Adds places to a geo index.", Add),
        new("geopos", -2, ReadOnly, OneKey, "key [member [member ...]]", "Returns the coordinates of members.", Positions),
        new("geohash", -2, ReadOnly, OneKey, "key [member [member ...]]", "Returns the standard geohashes of members.", Hashes),
        new("geodist", -4, ReadOnly, OneKey, $"key member1 member2 [{Unit}]", "Returns the distance between two members.", Distance),
        new("geosearch", -7, ReadOnly, OneKey, $"key {Area} {Order} {With}", "Returns the members in a circle, box or polygon.",
            (ref call) => GeoSearch.Run(ref call, GeoForm.Search, mayStore: false)),
        new("geosearchstore", -8, Write, TwoKeys, $"destination source {Area} {Order} [STOREDIST]",
            "Stores the members in a circle, box or polygon.", (ref call) => GeoSearch.Run(ref call, GeoForm.Search, mayStore: true)),
        new("georadius", -6, Write, KeyAndStore, $"{AroundPoint} {Store}", "Returns or stores the members around a place.",
            (ref call) => GeoSearch.Run(ref call, GeoForm.AroundPoint, mayStore: true)),
        new("georadius_ro", -6, ReadOnly, OneKey, AroundPoint, "Returns the members around a place.",
            (ref call) => GeoSearch.Run(ref call, GeoForm.AroundPoint, mayStore: false)),
        new("georadiusbymember", -5, Write, KeyAndStore, $"{AroundMember} {Store}", "Returns or stores the members around a member.",
            (ref call) => GeoSearch.Run(ref call, GeoForm.AroundMember, mayStore: true)),
        new("georadiusbymember_ro", -5, ReadOnly, OneKey, AroundMember, "Returns the members around a member.",
            (ref call) => GeoSearch.Run(ref call, GeoForm.AroundMember, mayStore: false)),
    ];

    private static ReadOnlySpan<byte> Base32 => "0123456789bcdefghjkmnpqrstuvwxyz"u8;

    /// <summary>Of several destinations the last one counts.</summary>
    private static void FindStoreKey(CommandArguments arguments, List<int> keys)
    {
        int destination = 0;
        for (int i = 5; i + 1 < arguments.Count; i++)
            if (arguments.Is(i, "STORE"u8) || arguments.Is(i, "STOREDIST"u8)) destination = ++i;
        if (destination > 0) keys.Add(destination);
    }

    private static void Add(ref CommandCall call)
    {
        var update = default(ScoreUpdate);
        int first = update.Parse(call.Arguments, hasScoreOptions: false);
        var (places, rest) = Math.DivRem(call.Count - first, 3);
        if (places == 0 || rest != 0 || update is { OnlyNew: true, OnlyExisting: true })
        {
            call.FailSyntax();
            return;
        }

        var scores = MemoryMarshal.Cast<byte, double>(call.Keys.RentBuffer().Reserve(places * sizeof(double)));
        call.Keys.Spend(2 * places);
        for (int i = 0; i < places; i++)
        {
            if (!call.TryPoint(first + 3 * i, out var point)) return;
            scores[i] = point.Score;
        }

        update.Run(ref call, scores, stride: 3);
    }

    private static void Positions(ref CommandCall call)
    {
        if (!SortedSet.TryOpen(ref call, 1, out var set)) return;
        var scratch = call.Keys.RentBuffer();
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 2; i < call.Count; i++)
        {
            if (set.TryScore(call[i], out double score)) call.Reply.Point(GeoPoint.OfScore(score), scratch);
            else call.Reply.NilArray();
        }
    }

    private static void Hashes(ref CommandCall call)
    {
        if (!SortedSet.TryOpen(ref call, 1, out var set)) return;
        call.Reply.ArrayHeader(call.Count - 2);
        for (int i = 2; i < call.Count; i++)
        {
            if (set.TryScore(call[i], out double score)) ReplyHash(ref call, GeoPoint.OfScore(score));
            else call.Reply.Nil();
        }
    }

    /// <summary>Ten letters of five bits each. Redis pads them with a zero.</summary>
    private static void ReplyHash(ref CommandCall call, GeoPoint point)
    {
        ulong hash = GeoCell.Around(point, GeoCell.LevelMax, latitudeMax: 90).Hash;
        Span<byte> text = stackalloc byte[11];
        for (int i = 0; i < 10; i++) text[i] = Base32[(int)(hash >> (2 * GeoCell.LevelMax - 5 * (i + 1))) & 31];
        text[10] = (byte)'0';
        call.Reply.Bulk(text);
    }

    private static void Distance(ref CommandCall call)
    {
        if (call.Count > 5)
        {
            call.FailSyntax();
            return;
        }

        double unit = 1;
        if ((call.Count == 5 && !call.TryUnit(4, out unit)) || !SortedSet.TryOpen(ref call, 1, out var set)) return;
        if (!set.TryScore(call[2], out double from) || !set.TryScore(call[3], out double to)) call.Reply.Nil();
        else call.Reply.Distance(GeoPoint.OfScore(from).MetersTo(GeoPoint.OfScore(to)) / unit);
    }
}
