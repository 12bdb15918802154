using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class ReplicaMaintenanceTests : ReplicatorTestBase
{
    [Fact]
    public async Task Levels_snapshots_and_retention_follow_their_intervals()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        Assert.Equal("0:1-1 1:1-1 2:1-1 3:1-1 9:1-1", await AfterAsync(replicator, TimeSpan.Zero));
        await WriteAsync(replicator, 2);
        Assert.Equal("0:1-1 0:2-2 0:3-3 1:1-1 2:1-1 3:1-1 9:1-1", await AfterAsync(replicator, TimeSpan.FromSeconds(20)));
        Assert.Equal("0:1-1 0:2-2 0:3-3 1:1-1 1:2-3 2:1-1 3:1-1 9:1-1", await AfterAsync(replicator, TimeSpan.FromSeconds(20)));
        Assert.Equal("0:3-3 1:1-1 1:2-3 2:1-1 2:2-3 3:1-1 9:1-1", await AfterAsync(replicator, TimeSpan.FromMinutes(5)));
        Assert.EndsWith("3:1-1 3:2-3 9:1-1 9:1-3", await AfterAsync(replicator, TimeSpan.FromHours(24)));
        Assert.Equal("0:3-3 1:2-3 2:2-3 3:2-3 9:1-3", await AfterAsync(replicator, TimeSpan.FromHours(25)));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task Retention_keeps_the_files_that_lead_around_a_damaged_snapshot()
    {
        await using var replicator = await StartAsync();
        for (int day = 0; day < 2; day++)
        {
            await WriteAsync(replicator);
            await AfterAsync(replicator, TimeSpan.FromHours(25));
        }

        string snapshot = Directory.GetFiles(Path.Join(Replica, "ltx", "9")).Max()!;
        var time = File.GetLastWriteTimeUtc(snapshot);
        File.WriteAllBytes(snapshot, File.ReadAllBytes(snapshot)[..^1]);
        File.SetLastWriteTimeUtc(snapshot, time);
        await AfterAsync(replicator, TimeSpan.FromHours(25));
        await AssertRestoresAsync();

        await WriteAsync(replicator);
        await AfterAsync(replicator, TimeSpan.FromHours(25));
        Assert.EndsWith("3:3-3 9:1-3", await AfterAsync(replicator, TimeSpan.FromHours(25)));
    }

    [Fact]
    public async Task A_repeated_snapshot_of_an_idle_database_keeps_earlier_times_restorable()
    {
        await using var replicator = await StartAsync();
        for (int day = 0; day < 2; day++)
        {
            await WriteAsync(replicator);
            await AfterAsync(replicator, TimeSpan.FromHours(25));
        }

        await AfterAsync(replicator, TimeSpan.FromHours(25));
        await replicator.SnapshotAsync(default);
        await using var store = ReplicaStore.Open(Replica);
        Assert.Equal(2ul, (await SqliteRestore.PlanAsync(store, new() { Timestamp = Time.GetUtcNow().AddHours(-1) })).TxId.Value);
    }

    [Fact]
    public async Task Files_from_a_clock_that_was_ahead_do_not_stop_retention()
    {
        await using var replicator = await StartAsync(Manual with { Levels = [TimeSpan.FromMinutes(1)] });
        Time.Leap(TimeSpan.FromDays(3650));
        await WriteAsync(replicator);
        await replicator.MaintainAsync();
        Time.Leap(TimeSpan.FromDays(-3650));
        await WriteAsync(replicator, 2);
        Assert.Equal("0:3-3 1:1-1 1:2-3 9:1-1 9:1-3", await AfterAsync(replicator, TimeSpan.FromHours(1)));
        Assert.Equal("0:3-3 1:2-3 9:1-3", await AfterAsync(replicator, TimeSpan.FromHours(25)));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task Disabled_retention_deletes_nothing()
    {
        await using var replicator = await StartAsync(Manual with { RetentionEnabled = false, Levels = [TimeSpan.FromHours(1)] });
        for (int i = 0; i < 2; i++)
        {
            await WriteAsync(replicator);
            await AfterAsync(replicator, TimeSpan.FromDays(2));
        }

        Assert.Equal("0:1-1 0:2-2 1:1-1 1:2-2 9:1-1 9:1-2", await AfterAsync(replicator, TimeSpan.FromDays(2)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_snapshot_bridges_a_lost_or_damaged_file_and_compaction_continues(bool isLost)
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        await replicator.MaintainAsync();
        await WriteAsync(replicator, 3);
        if (isLost) File.Delete(Level0File(3));
        else File.WriteAllBytes(Level0File(3), File.ReadAllBytes(Level0File(3))[..^1]);

        Assert.EndsWith("9:1-4", await AfterAsync(replicator, TimeSpan.FromMinutes(5)));
        await WriteAsync(replicator);
        Assert.Contains("1:5-5", await AfterAsync(replicator, TimeSpan.FromMinutes(5)));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task Validation_counts_a_gap_and_repairs_it()
    {
        await using var replicator = await StartAsync(Manual with { ValidationInterval = TimeSpan.FromSeconds(1) });
        await WriteAsync(replicator);
        await replicator.MaintainAsync();
        await WriteAsync(replicator, 2);
        File.Delete(Level0File(2));
        await replicator.MaintainAsync();
        Assert.NotEqual(0, replicator.Counters.ValidationErrors);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task The_maintenance_of_an_idle_database_causes_no_requests()
    {
        await using var store = new UnreliableStore(Replica);
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await WriteAsync(replicator);
        for (int i = 0; i < 2; i++) await AfterAsync(replicator, TimeSpan.FromMinutes(10));
        int requests = store.Requests;
        for (int i = 0; i < 30; i++) await AfterAsync(replicator, TimeSpan.FromMinutes(1));
        Assert.Equal(requests, store.Requests);
    }

    private async Task<string> AfterAsync(SqliteReplicator replicator, TimeSpan time)
    {
        Time.Advance(time);
        await replicator.MaintainAsync();
        return await FilesAsync();
    }
}
