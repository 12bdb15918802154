namespace Cluster.Twins.Costs;

/// <summary>What a call costs. No count depends on the speed of the machine.</summary>
/// <param name="Sent">Bytes between the client and the nodes, in both directions.</param>
/// <param name="Read">Bytes that the store has read from files.</param>
/// <param name="Written">Bytes that it has written to files.</param>
internal readonly record struct Counts(long RoundTrips, long Sent, long Read, long Written)
{
    public static Counts operator +(Counts a, Counts b) =>
        new(a.RoundTrips + b.RoundTrips, a.Sent + b.Sent, a.Read + b.Read, a.Written + b.Written);

    public static Counts operator -(Counts a, Counts b) =>
        new(a.RoundTrips - b.RoundTrips, a.Sent - b.Sent, a.Read - b.Read, a.Written - b.Written);

    public static Counts OfProcess(int id)
    {
        var fields = File.ReadLines($"/proc/{id}/io").Select(line => line.Split(": ")).ToDictionary(pair => pair[0], pair => pair[1]);
        return new(0, 0, long.Parse(fields["rchar"]), long.Parse(fields["wchar"]));
    }

    public Counts Min(Counts other) => new(
        Math.Min(RoundTrips, other.RoundTrips), Math.Min(Sent, other.Sent), Math.Min(Read, other.Read), Math.Min(Written, other.Written));

    /// <summary>The counts that are over three times those of a tenth of the data. The allowances cover a deeper tree.</summary>
    public string[] GrownFrom(Counts small)
    {
        (string Name, long Small, long Large, long Allowance)[] counts =
        [
            ("round trips", small.RoundTrips, RoundTrips, 1), ("bytes sent", small.Sent, Sent, 2 << 10),
            ("bytes read", small.Read, Read, 256 << 10), ("bytes written", small.Written, Written, 128 << 10),
        ];
        return [.. counts.Where(count => count.Large > (3 * count.Small) + count.Allowance).Select(count => count.Name)];
    }
}
