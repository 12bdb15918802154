using Cluster.Archive.Tests.Support;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

public sealed class GapTests
{
    [Fact, Trait("Tier", "2")]
    public async Task A_gap_that_is_accepted_while_a_snapshot_waits_for_its_tails_is_recorded_before_that_snapshot()
    {
        using var shard = new ReplicatedShard(1, replicas: 1);
        await using var bench = new UploadBench();
        shard.Write(5);
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);

        // More than one tail takes.
        shard.WriteLarge(count: 80, bytes: 256 << 10);
        bench.Store.Fault = (operation, name) =>
        {
            if (operation == "put" && name.Contains("/tails/", StringComparison.Ordinal))
                archiver.GiveUp(0, "too far behind");
            return default;
        };
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);

        var kinds = (await bench.VerifyAsync()).Findings.Select(static finding => finding.Kind).ToList();
        Assert.DoesNotContain(ArchiveFindingKind.Hole, kinds);
        Assert.Contains(ArchiveFindingKind.RecordedGap, kinds);
    }
}
