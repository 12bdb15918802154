using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Tests;

[Trait("Platform", "Linux"), Trait("Tier", "2")]
public sealed class BaselineTests
{
    [Fact]
    public void The_baseline_answers_the_load_and_a_follower_has_each_acknowledged_write_in_its_file()
    {
        using var place = new Workplace(Ports.TakeRange(2));
        var server = new Launcher(place).Baseline(followers: 1);
        var set = Work.Set.AsFill() with { Keys = 500, ValueBytes = 77 };
        Sample? written = null;
        var counts = server.Counter!.During(() => written = Generator.Run(server.Target, set, TimeSpan.Zero));
        Assert.Equal((500, 0), (written!.Succeeded, written.Failed));
        Assert.True(counts[Counter.Switches] > 0);

        var read = Generator.Run(server.Target, Work.Get.AsFill() with { Keys = 500, ValueBytes = 77 }, TimeSpan.Zero);
        Assert.Equal((500, 0), (read.Succeeded, read.Failed));
        string[] files = Directory.GetFiles(Path.GetDirectoryName(place.NewFolder())!, "baseline.log", SearchOption.AllDirectories);
        Assert.Equal([true, true], files.Select(file => File.ReadAllBytes(file).AsSpan().IndexOf("$77\r\n000000000499v"u8) >= 0));
    }
}
