using System.Text;
using Cluster.Archive.Chain;
using Cluster.Archive.Tests.Support;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

public sealed class RestTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task A_rest_extends_the_restorable_time_to_its_last_microsecond_without_a_new_object()
    {
        await using var bench = new UploadBench();
        using var shard = new ReplicatedShard(1);
        var archiver = await bench.StartAsync(1);
        shard.Write(5);
        await bench.CatchUpAsync(archiver, shard);
        var objects = bench.Store.Objects.Count;

        var through = shard.Rest(Hour);
        await bench.CatchUpAsync(archiver, shard);

        var chains = await ChainsAsync(bench);
        Assert.Equal(shard.Store.LastLsn, Assert.Single(RestorePlanner.Plan([chains], RestoreTarget.AtTime(through)).Shards).Through);
        var late = RestorePlanner.Plan([chains], RestoreTarget.AtTime(through + 1));
        Assert.Equal(RestoreObstacle.TooLate, Assert.Single(late.Problems).Kind);
        Assert.Equal((objects, through), (bench.Store.Objects.Count, Assert.Single(archiver.Describe()).ArchivedTime));
    }

    [Fact]
    public async Task A_restore_into_a_rest_counts_times_to_live_from_its_target()
    {
        await using var bench = new UploadBench();
        using var shard = new ReplicatedShard(4);
        var archiver = await bench.StartAsync(1);
        shard.Write(5);
        await bench.CatchUpAsync(archiver, shard);
        var target = shard.Rest(Hour) - 60_000_000;
        await bench.CatchUpAsync(archiver, shard);

        var plan = RestorePlanner.Plan([await ChainsAsync(bench)], RestoreTarget.AtTime(target));
        plan = await new RestoreResolver(bench.Store, bench.Place, [], ArchiveBench.Retries).ResolveAsync(plan);

        Assert.Equal(target, plan.MomentOf(Assert.Single(plan.Shards)));
    }

    [Fact]
    public async Task A_rest_counts_only_once_its_last_record_is_archived()
    {
        await using var bench = new UploadBench();
        using var shard = new ReplicatedShard(2);
        var archiver = await bench.StartAsync(1);
        await bench.CatchUpAsync(archiver, shard);
        var before = RestorePlanner.Possible([await ChainsAsync(bench)]);

        shard.Write(1);
        shard.Rest(Hour);
        await archiver.RenewLeaseAsync(CancellationToken.None);

        Assert.Equal(before, RestorePlanner.Possible([await ChainsAsync(bench)]));
    }

    [Fact]
    public async Task Rests_count_as_time_that_has_passed_after_later_writes_a_failover_and_a_restart()
    {
        await using var bench = new UploadBench();
        using var shard = new ReplicatedShard(3);
        var archiver = await bench.StartAsync(1, "data");
        for (var hour = 0; hour < 3; hour++)
        {
            shard.Write(1);
            shard.Rest(Hour);
            await bench.AdvanceAsync(archiver, Hour);
            await bench.CatchUpAsync(archiver, shard);
        }

        shard.FailOver();
        shard.Rest(Hour);
        bench.Time.Advance(Hour);
        await bench.CatchUpAsync(await bench.StartAsync(1, "data"), shard);

        var passed = TimeSpan.FromMicroseconds((await ChainsAsync(bench)).Times.PassedSince(Lsn.First));
        Assert.InRange(passed, 4 * Hour - TimeSpan.FromSeconds(1), 4 * Hour + TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void A_lease_lists_its_rests_as_the_format_says()
    {
        var lease = new ArchiveLeaseDocument
        {
            Node = Guid.Empty, Process = Guid.Empty, Renewal = 1, DurationMs = 1, RenewedAt = 1, Heads = [],
            Rests = [new ArchiveRest(-1, new Term(3), new Lsn(4), 5) { Branch = 2 }],
        };

        Assert.Contains("\"rests\":[[-1,2,3,4,5]]", Encoding.UTF8.GetString(lease.Encode()), StringComparison.Ordinal);
        Assert.Equal(lease.Rests, ArchiveLeaseDocument.Decode(lease.Encode(), lease.Name).Rests);
    }

    private static async Task<ShardChains> ChainsAsync(UploadBench bench) =>
        (await ArchiveCatalog.ReadAsync(bench.Store, bench.Place, ArchiveBench.Retries)).Chains(0);
}
