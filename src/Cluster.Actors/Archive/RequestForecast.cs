using Cluster.Archive.Verify;
using Cluster.ObjectStores.Stores;

namespace Cluster.Actors.Archive;

/// <summary>Projects the requests of the last hour, or of the time since the start, to 30 days. Pure; not thread-safe.</summary>
internal sealed class RequestForecast
{
    private const long MinuteMicros = 60_000_000, MonthMicros = 30 * 24 * 60 * MinuteMicros;
    private const int Minutes = 60;

    private readonly Queue<(long At, StoreRequests Total)> _samples = [];
    private long _sampledAt;

    /// <summary>What this node downloads in 30 days for checks, which an hour seldom shows. The archive keeps its present size.</summary>
    /// <param name="tests">This node runs the test restores.</param>
    public static long CheckBytes(ArchiveSettings settings, Restorability check, IEnumerable<int> led, bool tests)
    {
        long tested = !tests ? 0 : settings.TestsOnlyHashes ? check.StoredBytes : check.LatestBytes.Values.Sum();
        return Monthly(led.Sum(check.LatestBytes.GetValueOrDefault), settings.VerifyInterval) + Monthly(tested, settings.TestInterval);

        static long Monthly(long bytes, TimeSpan interval) =>
            interval > TimeSpan.Zero ? (long)(bytes * (MonthMicros / interval.TotalMicroseconds)) : 0;
    }

    /// <summary>Null during the first minute.</summary>
    /// <param name="now">Monotonic µs.</param>
    public StoreRequests? Next(StoreRequests total, long now)
    {
        if (_samples.Count == 0 || now - _sampledAt >= MinuteMicros) _samples.Enqueue((_sampledAt = now, total));
        if (_samples.Count > Minutes) _samples.Dequeue();
        var (since, before) = _samples.Peek();
        return now - since < MinuteMicros ? null : new(
            Scale(total.Puts - before.Puts), Scale(total.Lists - before.Lists), Scale(total.Gets - before.Gets),
            Scale(total.Deletes - before.Deletes))
        {
            PutBytes = Scale(total.PutBytes - before.PutBytes),
            GetBytes = Scale(Math.Max(0, total.GetBytes - before.GetBytes)),
        };

        long Scale(long count) => (long)(count * (double)MonthMicros / (now - since));
    }
}
