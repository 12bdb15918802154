using System.Diagnostics;

namespace Cluster.Bench.Storage.Data;

/// <summary>Overwrites random keys, either at full speed with 256 in flight or at a fixed rate.</summary>
internal sealed class Overwriter(OpenStore open, int keys)
{
    private const int InFlight = 256;

    private readonly Random _random = new(11);
    private readonly byte[] _value = new byte[KeyData.ValueBytes];

    /// <summary>Notified of each append and, through the pump, of each flush.</summary>
    public Latencies? Latencies { get; init; }

    /// <summary>Writes at full speed and returns the count.</summary>
    public long Run(TimeSpan time)
    {
        var watch = Stopwatch.StartNew();
        long written = 0;
        while (watch.Elapsed < time)
        {
            var room = InFlight - (open.Store.LastLsn - open.Store.FlushedLsn);
            if (room <= 0)
            {
                open.Pump.WaitAbove(open.Store.LastLsn.Value - InFlight);
                open.Store.AdvanceCommit(open.Store.FlushedLsn);
                continue;
            }

            for (; room > 0; room--, written++)
                Put();
            open.Store.RequestFlush();
            open.Store.AdvanceCommit(open.Store.FlushedLsn);
        }

        return written;
    }

    /// <summary>Writes at a fixed rate regardless of the log's progress, so that stalls show up as latency.</summary>
    public long RunAt(double perSecond, TimeSpan time, Action<TimeSpan> everySecond)
    {
        var watch = Stopwatch.StartNew();
        var next = TimeSpan.FromSeconds(1);
        long written = 0;
        while (watch.Elapsed < time)
        {
            var due = (long)(watch.Elapsed.TotalSeconds * perSecond);
            for (; written < due; written++)
            {
                Put();
                if (written % InFlight == 0)
                    open.Store.RequestFlush();
            }

            open.Store.RequestFlush();
            open.Store.AdvanceCommit(open.Store.FlushedLsn);
            if (watch.Elapsed >= next)
            {
                next += TimeSpan.FromSeconds(1);
                everySecond(watch.Elapsed);
            }

            Thread.Sleep(1);
        }

        return written;
    }

    private void Put()
    {
        Span<byte> key = stackalloc byte[KeyData.KeyBytes];
        var number = _random.Next(keys);
        KeyData.WriteKey(key, number);
        BitConverter.TryWriteBytes(_value, number);
        Latencies?.Append(open.Store.LastLsn.Value + 1);
        Fill.Put(open, key, _value, expiresAt: 0);
    }
}
