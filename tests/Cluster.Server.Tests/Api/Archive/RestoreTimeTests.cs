using Cluster.Server.Api.Archive;
using Cluster.Server.Resources;
using Xunit;

namespace Cluster.Server.Tests.Api.Archive;

public class RestoreTimeTests
{
    [Theory]
    [InlineData("2026-01-31T09:15:00.123456Z", 1_769_850_900_123_456)]
    [InlineData("2026-01-31T10:15:00.123456+01:00", 1_769_850_900_123_456)]
    [InlineData("2026-01-31 09:15Z", 1_769_850_900_000_000)]
    [InlineData("1769850900123456", 1_769_850_900_123_456)]
    public void A_parsed_time_keeps_its_microseconds_and_zone(string text, long microseconds) =>
        Assert.Equal(microseconds, RestoreTime.Parse(text));

    [Theory]
    [InlineData("2026-01-31T09:15:00")]
    [InlineData("2026-01-31")]
    [InlineData("yesterday")]
    [InlineData("")]
    public void A_time_without_a_zone_is_rejected(string text) =>
        Assert.Contains("zone", Assert.Throws<NodeRefusedException>(() => RestoreTime.Parse(text)).Message);
}
