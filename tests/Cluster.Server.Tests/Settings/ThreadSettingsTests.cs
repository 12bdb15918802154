using Cluster.Platform.Threading;
using Xunit;

namespace Cluster.Server.Tests.Settings;

public class ThreadSettingsTests
{
    [Fact]
    public void Each_setting_replaces_its_own_count()
    {
        string[] counts = ["event-loops=2", "sync=3", "merge=4", "hints=5", "disk-reads=6", "scripts=7"];
        var settings = SettingsLoader.Load([], [.. counts.Select(count => "cluster.threads." + count)], null).Settings;
        Assert.Equal(new ThreadPlan(2, 3, 4, 5, 6, 7), settings.Threads.PlanFor(shards: 1));
    }

    [Theory]
    [InlineData("cluster.threads.sync", "0")]
    [InlineData("cluster.threads.event-loops", "many")]
    [InlineData("cluster.cache-size", "1000")]
    public void A_wrong_value_is_refused_with_its_key(string key, string value) =>
        Assert.Contains(key, Assert.Throws<SettingsException>(() => SettingsLoader.Load([], [$"{key}={value}"], null)).Message);
}
