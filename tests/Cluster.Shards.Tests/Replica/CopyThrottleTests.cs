using Cluster.Shards.Replica;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Replica;

public sealed class CopyThrottleTests
{
    private const int Chunk = 256 << 10;

    [Fact]
    public void Copies_are_not_throttled_without_client_load()
    {
        var throttle = new CopyThrottle(new ManualTimeProvider());
        for (int i = 0; i < 10_000; i++) Assert.True(throttle.TryTake(Chunk, out _));
    }

    [Fact]
    public void Under_client_load_a_copy_runs_at_the_minimum_rate()
    {
        var time = new ManualTimeProvider();
        var throttle = new CopyThrottle(time);
        double rate = Run(time, throttle, seconds: 10, commandsPerSecond: 50_000, bytesPerSecond: 5 << 20);
        Assert.InRange(rate, CopyThrottle.FloorBytesPerSecond * 0.95, CopyThrottle.FloorBytesPerSecond * 1.1);
    }

    [Fact]
    public void A_copy_outruns_a_log_that_grows_faster_than_the_minimum_rate()
    {
        var time = new ManualTimeProvider();
        var throttle = new CopyThrottle(time);
        const long Growth = 80 << 20;
        double rate = Run(time, throttle, seconds: 10, commandsPerSecond: 50_000, Growth);
        Assert.InRange(rate, Growth * 1.3, Growth * 1.7);
    }

    [Fact]
    public void Copies_are_unthrottled_again_when_the_client_load_ends()
    {
        var time = new ManualTimeProvider();
        var throttle = new CopyThrottle(time);
        Run(time, throttle, seconds: 2, commandsPerSecond: 50_000, bytesPerSecond: 5 << 20);
        Run(time, throttle, seconds: 2, commandsPerSecond: 0, bytesPerSecond: 0);
        Assert.Equal(double.PositiveInfinity, throttle.BytesPerSecond);
    }

    /// <summary>Bytes per second that were let through, over all but the first second.</summary>
    private static double Run(ManualTimeProvider time, CopyThrottle throttle, int seconds, long commandsPerSecond, long bytesPerSecond)
    {
        long taken = 0;
        for (int ms = 0; ms < seconds * 1000; ms += 10)
        {
            time.Advance(TimeSpan.FromMilliseconds(10));
            throttle.Note(commandsPerSecond / 100, bytesPerSecond / 100);
            for (int i = 0; i < 1000 && throttle.TryTake(Chunk, out _); i++) taken += ms < 1000 ? 0 : Chunk;
        }

        return taken / (seconds - 1.0);
    }
}
