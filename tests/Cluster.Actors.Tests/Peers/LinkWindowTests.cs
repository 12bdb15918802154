using Cluster.Actors.Peers;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

public sealed class LinkWindowTests
{
    [Theory]
    [InlineData(750_000, 1_000)]
    [InlineData(1_250_000, 1_000)]
    [InlineData(12_500_000, 150_000)]
    [InlineData(1_250_000, 300_000)]
    [InlineData(12_500_000, 50_000)]
    [InlineData(6_000_000, 300_000)]
    [InlineData(125_000_000, 1_000)]
    public void Data_fills_the_link_and_delays_a_heartbeat_by_less_than_its_interval(long bytesPerSecond, long roundTripMicros)
    {
        var settings = new PeerSettings { Lineage = null!, Node = Guid.Empty, NodeName = "", ProcessId = 1 };
        var window = new LinkWindow(settings);
        var confirmations = new Queue<(long At, long Bytes)>();
        long sent = 0, confirmed = 0, busyUntil = 0;
        for (long now = 0; now < 30_000_000; (now, confirmed) = confirmations.Dequeue())
        {
            window.Confirmed(confirmed, now);
            while (sent - confirmed < window.Bytes)
            {
                busyUntil = Math.Max(busyUntil, now) + LinkWindow.ConfirmBytes * 1_000_000L / bytesPerSecond;
                confirmations.Enqueue((busyUntil + roundTripMicros, sent += LinkWindow.ConfirmBytes));
            }

            window.Sent(sent, confirmed, now);
            Assert.InRange(busyUntil - now, 0, settings.HeartbeatInterval.TotalMicroseconds);
        }

        Assert.True(confirmed > 27 * bytesPerSecond);
    }

    [Fact]
    public void Bursts_that_are_confirmed_at_once_open_the_window_of_a_long_path_within_fifteen_round_trips()
    {
        var settings = new PeerSettings { Lineage = null!, Node = Guid.Empty, NodeName = "", ProcessId = 1 };
        var window = new LinkWindow(settings);
        for (long now = 0, sent = 0; now < 15 * 300_000; now += 300_000)
        {
            long confirmed = sent;
            window.Confirmed(confirmed, now);
            while (sent - confirmed < window.Bytes) window.Sent(sent += LinkWindow.ConfirmBytes, confirmed, now);
        }

        Assert.Equal(settings.InFlightBytesMax, window.Bytes);
        Assert.InRange(window.PathBytes, settings.InFlightBytesMax / 2, settings.InFlightBytesMax);
    }
}
