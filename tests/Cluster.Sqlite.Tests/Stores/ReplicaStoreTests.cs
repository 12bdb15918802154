using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport.ObjectStores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Needs", "minio azurite")]
public sealed class ReplicaStoreTests(S3Servers servers) : IClassFixture<S3Servers>, IDisposable
{
    private readonly ReplicaFolder _replica = new();
    private readonly PageHistory _history = new(11);

    public void Dispose() => _replica.Dispose();

    [Fact]
    public Task A_folder_keeps_the_store_contract() => AssertContractAsync(_replica.Store);

    [Fact, Trait("Tier", "2")]
    public async Task A_bucket_keeps_the_store_contract_with_and_without_conditions()
    {
        using var proxy = new S3Proxy(servers.Get().Endpoint) { IgnoresConditions = true };
        await using var plain = ReplicaStore.Open(Bucket(".data/my app (1).db", proxy));
        await using var encrypted = ReplicaStore.Open(Encrypted(Bucket("conditions")));
        await AssertContractAsync(plain);
        await AssertContractAsync(encrypted);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Azure_keeps_the_contract_and_leases_in_the_layout_of_Litestream_and_restores_with_a_token_that_only_reads()
    {
        using var azurite = new Azurite();
        var options = ReplicaOptions.Parse(azurite.Create("replicas", "all"));
        await AssertCloudAsync(options with { AccountKey = azurite.Key }, "litestreamtimestamp");
        await using var reader = ReplicaStore.Open(options.Below("plain") with { SasToken = azurite.Sas("replicas", writes: false).Query });
        Assert.Equal(_history.Latest, await _replica.RestoreAsync(store: reader));
        Assert.Equal(ObjectStoreProblem.Denied, (await Assert.ThrowsAsync<ObjectStoreException>(() => reader.CheckAsync())).Problem);
    }

    [Fact]
    public async Task Google_keeps_the_contract_and_leases_in_the_layout_of_Litestream()
    {
        using var server = new GoogleImitation();
        await AssertCloudAsync(ReplicaOptions.Parse(server.Url("all")), "litestream-timestamp");
    }

    [Fact]
    public async Task A_registered_scheme_keeps_the_contract_with_encryption_and_leases()
    {
        var root = Path.Combine(_replica.Root, "disk");
        StoreSchemes.Register("own", _ => FolderObjectStore.Open(root));
        await using var store = ReplicaStore.Open(Encrypted(ReplicaOptions.Parse("own://disk/app")));
        await AssertContractAsync(store);
        await AssertLeasesAsync(store);
        Assert.StartsWith("age-encryption", File.ReadAllText(Assert.Single(Directory.GetFiles(Path.Combine(root, "app/ltx/1")))));
    }

    [Fact]
    public async Task A_replica_of_zap_files_is_refused_instead_of_taken_for_empty()
    {
        var level = Directory.CreateDirectory(Path.Combine(_replica.Store.Address, "ltx/0")).FullName;
        File.WriteAllText(Path.Combine(level, "1.zap.age"), "");
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => _replica.RestoreAsync(new() { IfReplicaExists = true }));
        Assert.Contains("no public format", error.Message);
    }

    [Fact]
    public Task A_lease_in_a_folder_has_one_holder() => AssertLeasesAsync(_replica.Store);

    [Fact, Trait("Tier", "2")]
    public async Task A_lease_in_a_bucket_has_one_holder_and_needs_conditional_writes()
    {
        using var proxy = new S3Proxy(servers.Get().Endpoint) { IgnoresConditions = true };
        await using var store = ReplicaStore.Open(Bucket("lease"));
        await AssertLeasesAsync(store);
        await using var unconditional = ReplicaStore.Open(Bucket("no-lease", proxy));
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => new ReplicaLeases(unconditional).AcquireAsync());
        Assert.Equal(ObjectStoreProblem.Unsupported, error.Problem);
    }

    [Fact]
    public async Task A_clock_that_is_ahead_takes_a_lease_only_after_it_has_gone_unrenewed_for_its_duration()
    {
        var (hour, time, ahead) = (TimeSpan.FromHours(1), new ManualTimeProvider(), new ManualTimeProvider());
        ReplicaLeases holder = new(_replica.Store, "a:1", hour, time), rival = new(_replica.Store, "b:2", hour, ahead);
        ahead.Leap(24 * hour);
        var lease = await holder.AcquireAsync();
        for (int renewal = 0; renewal < 3; renewal++)
        {
            await Assert.ThrowsAsync<ReplicaLeaseException>(() => rival.AcquireAsync());
            time.Advance(hour / 2);
            ahead.Advance(hour / 2);
            lease = await holder.RenewAsync(lease);
        }

        await Assert.ThrowsAsync<ReplicaLeaseException>(() => rival.AcquireAsync());
        ahead.Advance(hour);
        Assert.Equal(2, (await rival.AcquireAsync()).Generation);
    }

    [Fact]
    public async Task A_lease_has_the_JSON_of_Litestream()
    {
        var path = Path.Combine(Directory.CreateDirectory(_replica.Store.Address).FullName, "lock.json");
        var leases = new ReplicaLeases(_replica.Store, "b:2", time: new ManualTimeProvider(Fixtures.Time("2026-01-01T00:00:00Z")));
        File.WriteAllText(path, """{"generation":6,"expires_at":"2026-01-01T00:59:59.123456789+01:00","owner":"a:1"}""");
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch.AddYears(30));
        await leases.AcquireAsync();
        Assert.Equal("""{"generation":7,"expires_at":"2026-01-01T00:00:30Z","owner":"b:2"}""", File.ReadAllText(path));
        File.WriteAllText(path, "[]");
        Assert.Contains("damaged", (await Assert.ThrowsAsync<ObjectStoreException>(() => leases.AcquireAsync())).Message);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_bucket_has_the_keys_and_metadata_of_Litestream_for_whole_and_multipart_uploads()
    {
        await using var store = ReplicaStore.Open(Bucket("layout"));
        await using var objects = S3ObjectStore.OpenForReading(Bucket("").ToS3Options(_ => null));
        foreach (var (level, bytes) in new[] { (0, 200), (9, 6 << 20) })
        {
            await store.WriteAsync(level, new(1), new(10), PageHistory.Second(0.25), target => target.Write(new byte[bytes]));
            var found = await objects.FindAsync($"layout/000{level}/0000000000000001-000000000000000a.ltx");
            Assert.Equal((bytes, "2023-11-14T22:13:20.25Z"), (found!.Bytes, found.Metadata!["x-amz-meta-litestream-timestamp"]));
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task Encrypted_downloads_resume_after_broken_connections_and_a_restore_only_reads()
    {
        using var proxy = new S3Proxy(servers.Get().Endpoint);
        var options = Encrypted(Bucket("faults", proxy));
        await using (var writer = ReplicaStore.Open(options))
            await PageHistory.PutAsync(writer, _history.Next(2000));
        var downloads = 0;
        proxy.Fault = (method, url) => method switch
        {
            "GET" when url.Contains(".ltx", StringComparison.Ordinal) && Interlocked.Increment(ref downloads) <= 3 => S3Fault.Truncated,
            "GET" or "HEAD" => S3Fault.None,
            _ => S3Fault.Full,
        };
        await using var reader = ReplicaStore.Open(options);
        Assert.Equal(_history.Latest, await _replica.RestoreAsync(store: reader));
        Assert.True(downloads > 3);
    }

    private static ReplicaOptions Encrypted(ReplicaOptions options) =>
        options with { AgeIdentities = [AgeIdentity.Generate().ToSecretText()] };

    private static async Task AssertLeasesAsync(IReplicaStore store)
    {
        var time = new ManualTimeProvider();
        var rivals = Enumerable.Range(0, 4).Select(i => new ReplicaLeases(store, $"host:{i}", time: time)).ToArray();
        var first = await RaceAsync();
        time.Advance(TimeSpan.FromSeconds(20));
        await rivals[0].RenewAsync(first);
        time.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal(first.Owner, (await Assert.ThrowsAsync<ReplicaLeaseException>(() => rivals[1].AcquireAsync())).Owner);

        // The result of the last renewal was dropped, as if its reply had been lost.
        first = await rivals[0].RenewAsync(first);
        await Assert.ThrowsAsync<ReplicaLeaseException>(() => rivals[1].AcquireAsync());
        time.Advance(TimeSpan.FromSeconds(30));
        var second = await RaceAsync();
        await Assert.ThrowsAsync<ReplicaLeaseException>(() => rivals[0].RenewAsync(first));
        await Assert.ThrowsAsync<ReplicaLeaseException>(() => rivals[0].ReleaseAsync(first));
        await rivals[0].ReleaseAsync(second);
        Assert.Equal((1, 2, 3), (first.Generation, second.Generation, (await RaceAsync()).Generation));

        async Task<ReplicaLease> RaceAsync()
        {
            var attempts = rivals.Select(rival => rival.AcquireAsync()).ToArray();
            await Assert.ThrowsAsync<ReplicaLeaseException>(() => Task.WhenAll(attempts));
            return await Assert.Single(attempts, attempt => attempt.IsCompletedSuccessfully);
        }
    }

    private async Task AssertCloudAsync(ReplicaOptions root, string timestampKey)
    {
        const string awkward = ".data/my äpp #1+(%41)?.db";
        await using var encrypted = ReplicaStore.Open(Encrypted(root.Below(awkward)));
        await AssertContractAsync(encrypted);
        await AssertLeasesAsync(encrypted);
        await using var plain = ReplicaStore.Open(root.Below("plain"));
        await _history.WriteAsync(plain, 2);
        await using var objects = root.ToLocation(_ => null).OpenForReading();
        var found = await objects.FindAsync("all/plain/ltx/0/0000000000000001-0000000000000001.ltx");
        Assert.Equal("2023-11-14T22:13:21Z", found!.Metadata![timestampKey]);
        Assert.Equal([awkward, "plain"], await ReplicaSearch.FindAsync(root, default));
    }

    private async Task AssertContractAsync(IReplicaStore store)
    {
        var history = new PageHistory(3);
        await store.CheckAsync();
        await Assert.ThrowsAsync<FormatException>(() => store.WriteAsync(0, new(1), new(1), default, _ => throw new FormatException()));
        Assert.Equal(TxId.Zero, await store.GetPositionAsync());
        var staged = Path.Combine(_replica.Root, "staged.ltx");
        File.WriteAllBytes(staged, history.Next(5));
        var first = await store.UploadAsync(0, staged);
        Assert.Equal(first.Bytes, (await store.UploadAsync(0, staged)).Bytes);
        File.WriteAllBytes(staged, new PageHistory(4).Next(1));
        await Assert.ThrowsAsync<ReplicaConflictException>(() => store.UploadAsync(0, staged));
        await history.WriteAsync(store, 3);
        Assert.Equal(history.At(new(2)), await _replica.RestoreAsync(new() { Timestamp = PageHistory.Second(2.5) }, store));
        Assert.Equal([new TxId(3), new TxId(4)], (await store.ListFromAsync(0, new(3))).Select(file => file.MinTxId));
        await new ReplicaCompactor(store).CompactAsync(1);
        await store.DeleteAsync([first, first]);
        Assert.Equal(ObjectStoreProblem.NotFound, (await Assert.ThrowsAsync<ObjectStoreException>(() => store.OpenAsync(first))).Problem);
        Assert.Equal(history.Latest, await _replica.RestoreAsync(store: store));
        await ReplicaRangeTests.AssertRangesAsync(store);
    }

    private ReplicaOptions Bucket(string path, S3Proxy? proxy = null) =>
        ReplicaOptions.Parse($"s3://{S3Server.Bucket}/{path}?region=us-east-1&endpoint={proxy?.Endpoint ?? servers.Get().Endpoint}") with
        {
            AccessKeyId = S3Server.Key, SecretAccessKey = S3Server.Key,
            Retries = new() { Delay = TimeSpan.FromMilliseconds(1), Attempts = 8 },
        };
}
