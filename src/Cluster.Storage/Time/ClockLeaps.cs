namespace Cluster.Storage.Time;

/// <summary>The leaps of the time of day that a cluster has followed.</summary>
/// <param name="Epoch">Their number.</param>
/// <param name="Sum">Their total in µs: the time of day minus cluster time.</param>
internal sealed record ClockLeaps(long Epoch, long Sum)
{
    public static readonly ClockLeaps None = new(0, 0);

    /// <summary>A total order, so that nodes which followed one leap independently end with the same sum.</summary>
    public bool IsNewerThan(ClockLeaps other) => Epoch != other.Epoch ? Epoch > other.Epoch : Sum > other.Sum;

    public ClockLeaps Add(long leap) => new(Epoch + 1, Sum + leap);
}
