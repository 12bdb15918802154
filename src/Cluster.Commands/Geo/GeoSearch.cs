using System.Numerics;
using System.Runtime.InteropServices;
using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Geo;

/// <summary>Answers a <see cref="GeoQuery"/>: it reads the cells that cover the area, and keeps the members that lie within.</summary>
internal static class GeoSearch
{
    public static void Run(ref CommandCall call, GeoForm form, bool mayStore)
    {
        if (!SortedSet.TryOpen(ref call, form == GeoForm.Search && mayStore ? 2 : 1, out var set)) return;
        var query = new GeoQuery(form, mayStore, set);
        if (!query.TryParse(ref call)) return;

        var members = call.Keys.RentBuffer();
        var matches = set.Count == 0 ? [] : Find(call.Keys, set, query, members);
        if (query.Order != 0) Sort(call.Keys, matches, query.Order);
        if (query.Count > 0 && query.Count < matches.Length) matches = matches[..(int)query.Count];
        if (query.Destination == 0)
        {
            Reply(ref call, query, matches, members.Span);
            return;
        }

        var result = SortedSet.Create(call.Keys);
        foreach (var match in matches)
            result.Put(match.MemberIn(members.Span), query.StoresDistance ? match.Meters / query.UnitMeters : match.Score, old: null);
        call.StoreResult(query.Destination, result, form == GeoForm.Search ? "geosearchstore"u8 : "georadiusstore"u8);
    }

    private static Span<Match> Find(Keyspace keys, SortedSet set, in GeoQuery query, ByteBuffer members)
    {
        var matches = keys.RentBuffer();
        long wanted = query.TakesAny ? query.Count : long.MaxValue;
        Span<GeoCell> cells = stackalloc GeoCell[GeoArea.CellsMax];
        foreach (var cell in cells[..query.Area.Cover(cells)])
        {
            var (start, end) = cell.Scores;
            var elements = set.Read(set.CountBelow(start, orEqual: false), set.Count);
            while (wanted > 0 && elements.MoveNext() && elements.Current.Score < end)
            {
                var element = elements.Current;
                keys.Spend(2 + (query.Area.Polygon?.Corners.Length ?? 0) / 32);
                if (!query.Area.Contains(GeoPoint.OfScore(element.Score), out double meters)) continue;
                var match = new Match(meters, element.Score, members.Length, element.Member.Length);
                matches.Append(MemoryMarshal.AsBytes(new ReadOnlySpan<Match>(in match)));
                members.Append(element.Member);
                wanted--;
            }
        }

        return MemoryMarshal.Cast<byte, Match>(matches.Span);
    }

    /// <summary>Members at the same distance stay in the order in which they were found.</summary>
    private static void Sort(Keyspace keys, Span<Match> matches, int order)
    {
        keys.Spend((long)matches.Length * BitOperations.Log2((uint)matches.Length) / 8);
        if (order > 0) matches.Sort((a, b) => (a.Meters, a.Offset, a.Length).CompareTo((b.Meters, b.Offset, b.Length)));
        else matches.Sort((a, b) => (b.Meters, a.Offset, a.Length).CompareTo((a.Meters, b.Offset, b.Length)));
    }

    private static void Reply(ref CommandCall call, scoped in GeoQuery query, scoped Span<Match> matches, scoped Span<byte> members)
    {
        int details = (query.WithDistance ? 1 : 0) + (query.WithHash ? 1 : 0) + (query.WithPoint ? 1 : 0);
        var scratch = call.Keys.RentBuffer();
        call.Reply.ArrayHeader(matches.Length);
        foreach (var match in matches)
        {
            call.Keys.Spend(1 + details);
            if (details > 0) call.Reply.ArrayHeader(1 + details);
            call.Reply.Bulk(match.MemberIn(members));
            if (query.WithDistance) call.Reply.Distance(match.Meters / query.UnitMeters);
            if (query.WithHash) call.Reply.Integer((long)match.Score);
            if (query.WithPoint) call.Reply.Point(GeoPoint.OfScore(match.Score), scratch);
        }
    }

    /// <summary>A member that was found. Its name lies in a buffer of all names.</summary>
    private readonly record struct Match(double Meters, double Score, int Offset, int Length)
    {
        public ReadOnlySpan<byte> MemberIn(ReadOnlySpan<byte> members) => members.Slice(Offset, Length);
    }
}
