using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

public sealed class LayeredSnapshotTests : IDisposable
{
    private const ArchiveEncoding Encrypted = ArchiveEncoding.Lz4 | ArchiveEncoding.Age;

    private static readonly RetentionPolicy Policy = new() { KeepFor = TimeSpan.FromSeconds(25), SnapshotsMin = 1 };

    private readonly MemoryObjectStore _store = new();
    private readonly RealArchive _archive;
    private readonly Random _random = new(1);
    private readonly List<(long Time, string Model)> _moments = [];
    private int _restores;

    public LayeredSnapshotTests()
    {
        _archive = new RealArchive(_store, Encrypted, -1, 0);
        for (var key = 0; key < 60; key++)
            Change(key);
    }

    public void Dispose() => _archive.Dispose();

    [Fact]
    public async Task A_snapshot_uploads_only_what_the_one_before_lacks_and_verify_reads_each_part_once()
    {
        var (first, whole) = await NextAsync();
        var (second, uploaded) = await NextAsync();
        Assert.Equal(first.StoredBytes, whole);
        Assert.InRange(uploaded, 1, second.StoredBytes / 5);
        var verified = await VerifyAsync(_store);
        Assert.Empty(verified.Findings);
        Assert.Equal(_store.Objects.Where(static item => IsContent(item.Key)).Sum(static item => item.Value.Length), verified.Bytes);
    }

    [Fact]
    public async Task Retention_keeps_exactly_the_parts_that_kept_snapshots_list_and_their_moments_restore()
    {
        var (first, _) = await NextAsync();
        for (var round = 0; round < 5; round++)
        {
            await NextAsync();
            var before = ContentBytes();
            Assert.Equal((await ClearAsync(_store)).Bytes, before - ContentBytes());
            Assert.Empty((await VerifyAsync(_store)).Findings);
        }

        Assert.DoesNotContain(RealArchive.Root.Path + first.SideName, _store.Objects.Keys);
        Assert.Contains(RealArchive.Root.Path + first.Files[1].Name, _store.Objects.Keys);
        foreach (var (time, model) in _moments[^3..])
            Assert.Equal(model, await RestoreAsync(_store, RestoreRequest.AtTime(time)));

        long ContentBytes() => _store.Objects.Where(static item => IsContent(item.Key)).Sum(static item => item.Value.Length);
    }

    [Fact]
    public async Task Retention_that_is_interrupted_at_any_deletion_leaves_no_snapshot_without_its_parts()
    {
        for (var round = 0; round < 6; round++)
            await NextAsync();

        // With another key the next snapshots share nothing with those, so that their shared parts go too.
        var other = AgeIdentity.Generate().Recipient;
        for (var round = 0; round < 4; round++)
            await NextAsync(other);
        var finished = _store.Copy();
        await ClearAsync(finished);
        Assert.Empty((await VerifyAsync(finished, decode: false)).Findings);
        for (var at = 0; at < _store.Objects.Count - finished.Objects.Count; at++)
        {
            var (store, left) = (_store.Copy(), at);
            store.Fault = (operation, _) => operation == "delete" && left-- == 0 ? StoreFault.Denied : StoreFault.None;
            await Assert.ThrowsAsync<ObjectStoreException>(() => ClearAsync(store));
            Assert.True((await VerifyAsync(store, decode: false)).IsSound);
        }
    }

    [Fact]
    public async Task An_unreadable_side_object_keeps_all_parts_that_it_may_list()
    {
        for (var round = 0; round < 6; round++)
            await NextAsync();
        var other = AgeIdentity.Generate().Recipient;
        var (last, _) = await NextAsync();
        for (var round = 0; round < 4; round++)
            await NextAsync(other);
        _store.Place(RealArchive.Root.Path + last.SideName, [1, 2, 3]);
        var time = new ManualTimeProvider();
        var retention = new RetentionRunner(_store, RealArchive.Root, ArchiveBench.Retries with { Time = time });
        for (var day = 0; day < 3; day++, time.Advance(TimeSpan.FromDays(1.1)))
            await retention.RunAsync(Policy, default);
        Assert.All(last.Files, file => Assert.Contains(RealArchive.Root.Path + file.Name, _store.Objects.Keys));
    }

    [Fact]
    public async Task Verify_names_any_lost_part_and_the_next_snapshot_does_not_need_it()
    {
        await NextAsync();
        var (second, _) = await NextAsync();
        foreach (var file in second.Files)
        {
            var store = _store.Copy();
            store.Place(RealArchive.Root.Path + file.Name, null);
            Assert.Contains((await VerifyAsync(store)).Findings, finding => !finding.IsNotice && finding.Name == file.Name);
        }

        _store.Place(RealArchive.Root.Path + second.Files[1].Name, [1]);
        var (third, uploaded) = await NextAsync();
        Assert.Equal(third.StoredBytes, uploaded);
    }

    [Fact]
    public async Task A_restore_avoids_all_snapshots_that_share_a_damaged_part()
    {
        await NextAsync();
        var (second, _) = await NextAsync();
        var name = RealArchive.Root.Path + second.Files[1].Name;
        _store.Place(name, new byte[_store.Objects[name].Length]);
        Assert.Equal(_archive.Model(), await RestoreAsync(_store, RestoreRequest.Latest));
    }

    [Fact]
    public async Task A_snapshot_after_a_change_of_keys_needs_only_the_new_key()
    {
        await NextAsync();
        var (second, uploaded) = await NextAsync(AgeIdentity.Generate().Recipient);
        Assert.Equal(second.StoredBytes, uploaded);
    }

    [Fact]
    public async Task A_snapshot_is_not_published_if_its_base_has_gone_meanwhile()
    {
        var (first, _) = await NextAsync();
        _store.Fault = (operation, name) =>
        {
            if (operation == "put" && name.Contains("/snapshots/", StringComparison.Ordinal))
                _store.Place(RealArchive.Root.Path + first.SideName, null);
            return StoreFault.None;
        };
        Assert.Contains(first.Name, (await Assert.ThrowsAsync<ArchiveException>(() => NextAsync())).Message);
        Assert.DoesNotContain(_store.Objects.Keys, static name => name.Contains("/snapshots/") && !IsContent(name));
    }

    [Fact]
    public async Task The_golden_archive_with_layers_verifies_and_restores()
    {
        await NextAsync();
        await NextAsync();
        if (Environment.GetEnvironmentVariable("CLUSTER_WRITE_GOLDEN") is { Length: > 0 } folder)
        {
            await using var target = FolderObjectStore.Open(Path.Combine(folder, "archive-v2-layers"));
            foreach (var (name, content) in _store.Objects)
                await target.PutAsync(name, ObjectContent.FromBytes(content), PutCondition.None);
        }

        await using var store = StoreAddress.Parse(ArchiveSamples.Fixture("archive-v2-layers")).OpenForReading(ArchiveBench.Retries);
        var verified = await VerifyAsync(store);
        Assert.Empty(verified.Findings);
        var snapshot = verified.Shards.Single(static shard => shard.Shard == 0).Newest!.Start!;
        Assert.Contains(snapshot.Files, file => !file.Name.StartsWith(snapshot.Name, StringComparison.Ordinal));
        Assert.Equal(_archive.Model(), await RestoreAsync(store, RestoreRequest.Latest));
    }

    private static bool IsContent(string name) => ArchiveNames.KindOf(name) == ArchiveNameKind.Data;

    private static Task<ArchiveVerification> VerifyAsync(IObjectStore store, bool decode = true) =>
        ArchiveVerifier.VerifyAsync(store, RealArchive.Root, new() { Identities = [ArchiveBench.Identity], Decode = decode });

    private static Task<RetentionPlan> ClearAsync(IObjectStore store) =>
        new RetentionRunner(store, RealArchive.Root, ArchiveBench.Retries).RunAsync(Policy, default);

    private void Change(int key) => _archive.Put(0, $"key-{key}", Convert.ToHexString(ArchiveSamples.Bytes(_random, 400)));

    private async Task<(ArchiveObject Value, long Uploaded)> NextAsync(AgeRecipient? recipient = null)
    {
        Change(_random.Next(60));
        _moments.Add((_archive.Now, _archive.Model()));
        _archive.Idle(10);
        _archive.Upload(asTail: false);
        var snapshot = await _archive.LayerAsync(0, recipient);
        _archive.Describe(_moments.Count, history: null);
        _archive.StoreHeads();
        return snapshot;
    }

    private async Task<string> RestoreAsync(IObjectStore store, RestoreRequest request)
    {
        var name = $"restored-{_restores++}";
        return _archive.Restored(await ArchiveRestore.RunAsync(_archive.Options(name) with { Store = store }, request), name);
    }
}
