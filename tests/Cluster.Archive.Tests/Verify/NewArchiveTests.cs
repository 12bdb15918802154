using Cluster.Archive.Tests.Support;
using Xunit;

namespace Cluster.Archive.Tests.Verify;

public sealed class NewArchiveTests
{
    [Fact]
    public async Task Leases_without_heads_are_a_finding_only_once_the_first_heads_are_overdue()
    {
        using var shard = new ReplicatedShard(1);
        await using var bench = new UploadBench();
        var (leader, follower) = (await bench.StartAsync(0), await bench.StartAsync(1));
        shard.Write(3);
        leader.Lead([shard.Source]);
        await leader.TakeOverAsync(default);
        bench.Time.Advance(TimeSpan.FromSeconds(11));
        await leader.UploadTailsAsync(default);
        await follower.RenewLeaseAsync(default);
        Assert.Single((await bench.VerifyAsync()).Shards);
        Assert.False(await LacksHeadsAsync());

        await bench.AdvanceAsync(follower, ArchiveLease.Duration);
        Assert.True(await LacksHeadsAsync());

        async Task<bool> LacksHeadsAsync() =>
            (await bench.VerifyAsync()).Findings.Any(static finding => finding.ToString().Contains("no lease records"));
    }
}
