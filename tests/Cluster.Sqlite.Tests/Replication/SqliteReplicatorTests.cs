using Cluster.ObjectStores.Age;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class SqliteReplicatorTests : ReplicatorTestBase
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(10);

    [Fact]
    public async Task Disposing_uploads_the_last_commits_and_adds_no_table()
    {
        await using (await StartAsync(new SqliteReplicatorOptions { ShutdownSyncTimeout = LiveDatabase.Patience })) Database.Insert();
        await AssertRestoresAsync();
        Assert.Equal("t", Database.Run("SELECT group_concat(name) FROM sqlite_schema"));
    }

    [Fact]
    public async Task Background_replication_reports_an_outage_and_catches_up_after_it()
    {
        await using var store = new UnreliableStore(Replica) { IsDown = true };
        var options = new SqliteReplicatorOptions { MonitorInterval = Short, SyncInterval = Short };
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, options);
        await UntilAsync(() => replicator.Status.Error is not null);
        Assert.Null(replicator.Status.LastSyncAt);

        store.IsDown = false;
        await UntilAsync(() => replicator.Status is { Error: null, ReplicatedTxId.Value: 1 });
        Database.Insert();
        await UntilAsync(() => replicator.Status.ReplicatedTxId.Value == 2);
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_final_sync_is_retried_until_it_succeeds_or_is_interrupted(bool storeReturns)
    {
        await using var store = new UnreliableStore(Replica) { IsDown = true };
        using var interrupt = new CancellationTokenSource();
        var options = Manual with { ShutdownSyncTimeout = TimeSpan.FromHours(1), ShutdownSyncInterval = Short };
        var stop = (await SqliteReplicator.StartAsync(Database.Path, store, options)).StopAsync(interrupt.Token);
        await UntilAsync(() => store.Requests > 3);
        if (storeReturns)
        {
            store.IsDown = false;
            await stop;
            await AssertRestoresAsync();
            return;
        }

        await interrupt.CancelAsync();
        Assert.Contains("shutdown sync interrupted", (await Assert.ThrowsAsync<IOException>(() => stop)).Message);
    }

    [Fact]
    public async Task A_missing_database_is_replicated_once_it_is_created()
    {
        Database.Delete();
        await using var replicator = await StartAsync();
        await Assert.ThrowsAsync<FileNotFoundException>(() => replicator.SyncAsync());
        Assert.False(File.Exists(Database.Path));

        Database.Run("CREATE TABLE t(v)");
        Assert.Equal(2ul, await WriteAsync(replicator, 2));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_missing_database_is_restored()
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        Database.Close();
        File.Delete(Database.Path);
        await using var second = await StartAsync();
        Assert.Equal("6", Database.Run("SELECT count(*) FROM t"));
        await WriteAsync(second);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task The_start_rejects_a_second_replicator_another_kind_of_file_and_a_zero_interval()
    {
        await using var first = await StartAsync();
        Assert.Contains("already being replicated", (await Assert.ThrowsAsync<IOException>(() => StartAsync())).Message);
        File.WriteAllText(Database.PathOf("notes"), "text");
        var error = await Assert.ThrowsAsync<IOException>(() => SqliteReplicator.StartAsync(Database.PathOf("notes"), Replica));
        Assert.Contains("not a SQLite database", error.Message);
        await Assert.ThrowsAsync<ObjectStoreException>(() => SqliteReplicator.StartAsync(Database.PathOf("new.db"), Database.Path));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>("MonitorInterval", () => StartAsync(new() { MonitorInterval = default }));
    }

    [Fact]
    public async Task Checkpoints_follow_the_size_and_the_age_of_the_WAL()
    {
        await using var replicator = await StartAsync(Manual with { CheckpointPages = 50, TruncatePages = 200 });
        await WriteAsync(replicator);
        Assert.False(replicator.CheckpointIfDue());
        Time.Advance(TimeSpan.FromMinutes(1));
        Assert.True(replicator.CheckpointIfDue());
        foreach (int pages in (int[])[50, 200])
        {
            Database.Insert(pages);
            await replicator.SyncAsync();
            Assert.True(replicator.CheckpointIfDue());
            Assert.False(replicator.CheckpointIfDue());
            Assert.Equal(pages == 200, new FileInfo(Database.Path + "-wal").Length == 0);
        }

        await WriteAsync(replicator);
        Assert.Equal(1, replicator.Counters.FullCopies);
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_long_reader_delays_the_next_attempt_to_truncate()
    {
        await using var replicator = await StartAsync(Manual with { TruncatePages = 5, BusyTimeout = Short });
        using var reader = SqliteConnection.Open(Database.Path, TimeSpan.Zero);
        reader.BeginRead();
        await WriteAsync(replicator, 2);
        Assert.False(replicator.CheckpointIfDue() || replicator.CheckpointIfDue());
        Assert.Equal(1, replicator.Counters.TruncateCheckpoints.Count);
        reader.Rollback();
        Time.Advance(TimeSpan.FromSeconds(30));
        Assert.True(replicator.CheckpointIfDue());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_encrypted_replica_holds_no_plaintext(bool hasIdentity)
    {
        var identity = AgeIdentity.Generate();
        var readable = new ReplicaOptions { Path = Replica, AgeIdentities = [identity.ToSecretText()] };
        var target = hasIdentity ? readable : new ReplicaOptions { Path = Replica, AgeRecipients = [identity.Recipient.ToString()] };
        for (int start = 0; start < 2; start++)
        {
            await using var replicator = await SqliteReplicator.StartAsync(Database.Path, target, Manual);
            Database.Run("INSERT INTO t(v) VALUES('confidential')");
            await WriteAsync(replicator);
            await replicator.MaintainAsync();
            Assert.Equal(1 - start, replicator.Counters.FullCopies);
        }

        Assert.Contains("9:1-1", await FilesAsync());
        foreach (string file in Directory.GetFiles(Replica, "*", SearchOption.AllDirectories))
            Assert.DoesNotMatch("confidential|SQLite format|CREATE TABLE", File.ReadAllText(file));
        await AssertRestoresAsync(readable);
        foreach (string key in (string[])[AgeIdentity.Generate().ToSecretText(), "AGE-SECRET-KEY-1TYPO"])
            await Assert.ThrowsAsync<AgeException>(() => SqliteReplicator.StartAsync(Database.Path, target with { AgeIdentities = [key] }));
    }

    [Fact]
    public async Task Only_the_holder_of_the_lease_writes()
    {
        var options = Manual with { LeaseDuration = TimeSpan.FromHours(1) };
        using var other = new LiveDatabase();
        await using var first = await SqliteReplicator.StartAsync(other.Path, Replica, options);
        other.Insert();
        await first.SyncAsync();
        await Assert.ThrowsAsync<ReplicaHistoryException>(() => StartAsync(options));
        await using var second = await StartAsync(options with { Supersede = new(1) });
        await Assert.ThrowsAsync<ReplicaLeaseException>(() => second.SyncAsync());

        Time.Advance(TimeSpan.FromHours(2));
        await WriteAsync(second);
        other.Insert();
        await Assert.ThrowsAsync<ReplicaLeaseException>(() => first.SyncAsync());
        await AssertRestoresAsync();

        await second.StopAsync();
        await Assert.ThrowsAsync<ReplicaHistoryException>(() => first.SyncAsync());
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task One_call_replicates_to_the_target_in_the_environment()
    {
        // No other test reads this variable.
        Environment.SetEnvironmentVariable("REPLICATE_URL", Replica);
        var starting = SqliteReplicator.StartFromEnvironmentAsync(Database.Path, Manual);
        Environment.SetEnvironmentVariable("REPLICATE_URL", null);
        await using (await starting) Database.Insert();
        await AssertRestoresAsync();
    }

    [Fact]
    public void The_environment_names_the_target_or_turns_replication_off()
    {
        Dictionary<string, string> variables = new() { ["REPLICATE_S3_ENDPOINT"] = " " };
        Assert.Null(Read());
        variables["REPLICATE_S3_ENDPOINT"] = "localhost:9000";
        variables["REPLICATE_AGE_RECIPIENT"] = "age1x\n";
        variables["REPLICATE_SYNC_INTERVAL"] = "1m30s";
        var (target, options) = Read()!.Value;
        Assert.Equal(("localhost:9000", "replicate", "age1x"), (target.Endpoint, target.Bucket, target.AgeRecipients.Single()));
        Assert.Equal(90, options.SyncInterval.TotalSeconds);
        variables["REPLICATE_SYNC_INTERVAL"] = "5";
        Assert.Contains("REPLICATE_SYNC_INTERVAL", Assert.Throws<FormatException>(() => Read()).Message);
        variables["REPLICATE_AGE_RECIPIENT"] = "";
        Assert.Contains("REPLICATE_AGE_RECIPIENT is set but empty", Assert.Throws<FormatException>(() => Read()).Message);

        (ReplicaOptions, SqliteReplicatorOptions)? Read() => ReplicationEnvironment.Read(variables.GetValueOrDefault, new());
    }
}
