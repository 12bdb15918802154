using Cluster.Archive.Tests.Support;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

public sealed class ArchiveRestoreTests
{
    private const ArchiveEncoding Both = ArchiveEncoding.Lz4 | ArchiveEncoding.Age;

    [Theory, Trait("Tier", "2")]
    [InlineData(ArchiveEncoding.Plain, 1)]
    [InlineData(Both, 2)]
    [Trait("Guarantee", "G41")]
    internal async Task A_restore_reproduces_the_state_at_each_recorded_microsecond(ArchiveEncoding encoding, int seed)
    {
        using var archive = new RealArchive(new MemoryObjectStore(), encoding, -1, 0, 1);
        var moments = Fill(archive, seed);
        foreach (var (moment, model) in moments)
        {
            var name = $"at-{moment}";
            var report = await ArchiveRestore.RunAsync(archive.Options(name), RestoreRequest.AtTime(moment));
            Assert.Equal(model, archive.Restored(report, name));
        }

        var latest = await ArchiveRestore.RunAsync(archive.Options("latest"), RestoreRequest.Latest);
        Assert.Equal(archive.Model(), archive.Restored(latest, "latest"));
        Assert.NotEqual(RealArchive.Cluster, latest.Cluster.Cluster);
    }

    [Fact]
    public async Task A_restore_to_a_record_brings_the_other_shards_to_its_time_unless_they_are_excluded()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0, 1);
        archive.Put(0, "a", "1");
        archive.Put(1, "b", "1");
        archive.Put(0, "a", "2");
        var (lsn, model) = (archive.LastOf(0), archive.Model());
        archive.Put(1, "b", "2");
        archive.Put(0, "a", "3");
        archive.Tick();
        archive.Upload(asTail: true);
        archive.Finish();
        var whole = await ArchiveRestore.RunAsync(archive.Options("whole"), RestoreRequest.AtRecord(0, lsn, onlyShard: false));
        Assert.Equal(model, archive.Restored(whole, "whole"));
        var alone = await ArchiveRestore.RunAsync(archive.Options("alone"), RestoreRequest.AtRecord(0, lsn, onlyShard: true));
        Assert.Equal("0 a=2\n", archive.Restored(alone, "alone"));
    }

    [Fact]
    [Trait("Guarantee", "G41")]
    public async Task A_time_out_of_range_is_rejected_with_the_restorable_range()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "a", "1");
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        var error = await Assert.ThrowsAsync<RestoreRefusedException>(() =>
            ArchiveRestore.RunAsync(archive.Options("late"), RestoreRequest.AtTime(archive.Now + 1)));
        Assert.Contains(RestorePlanner.Moment(archive.Now), error.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(archive.Folder, "late", RestoreMark.FileName)));
    }

    [Fact]
    public async Task A_restore_waits_for_a_recent_time_to_be_archived()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "a", "1");
        archive.Tick();
        archive.Upload(asTail: true);
        archive.Finish();
        var (moment, model) = (archive.Now + 1, archive.Model());
        var time = new ShiftedTime(DateTimeOffset.UnixEpoch.AddMicroseconds(moment) + TimeSpan.FromSeconds(2));
        var told = new List<string>();
        var options = archive.Options("soon");
        options = options with
        {
            Retries = options.Retries with { Time = time },
            Waiting = text =>
            {
                told.Add(text);
                archive.Tick();
                archive.Put(0, "a", "2");
                archive.Upload(asTail: true);
            },
        };
        Assert.Equal(model, archive.Restored(await ArchiveRestore.RunAsync(options, RestoreRequest.AtTime(moment)), "soon"));
        Assert.Single(told);

        // The restore must not wait forever if the cluster is gone or the time is in the future.
        var late = archive.Now + 60_000_000;
        foreach (var patience in (TimeSpan[])[TimeSpan.Zero, TimeSpan.FromSeconds(30)])
            await Assert.ThrowsAsync<RestoreRefusedException>(() =>
                ArchiveRestore.RunAsync(
                    options with { Folder = options.Folder + "-late", Patience = patience }, RestoreRequest.AtTime(late)));
        Assert.Single(told);
    }

    /// <summary>The system clock, shifted to start at the given time.</summary>
    private sealed class ShiftedTime(DateTimeOffset now) : TimeProvider
    {
        private readonly TimeSpan _shift = now - DateTimeOffset.UtcNow;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + _shift;
    }

    [Fact]
    public async Task Keep_expired_preserves_the_keys_that_were_live_at_the_restore_time()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "dead", "1", archive.Now + 2);
        archive.Put(0, "alive", "1", archive.Now + 1000);
        archive.Put(0, "lasting", "1");
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        var later = archive.Now + 1_000_000;
        var plain = await ArchiveRestore.RunAsync(archive.Options("plain"), RestoreRequest.Latest);
        Assert.Equal("0 lasting=1\n", archive.Restored(plain, "plain", later));
        var kept = await ArchiveRestore.RunAsync(archive.Options("kept") with { KeepExpired = true }, RestoreRequest.AtTime(archive.Now));
        Assert.Equal("0 alive=1\n0 lasting=1\n", archive.Restored(kept, "kept", later));
    }

    [Fact]
    [Trait("Guarantee", "G42")]
    public async Task A_restore_rejects_a_folder_that_is_not_empty()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Plain, -1, 0);
        archive.Tick();
        archive.Upload(asTail: false);
        var file = Path.Combine(Directory.CreateDirectory(Path.Combine(archive.Folder, "full")).FullName, "mine");
        await File.WriteAllTextAsync(file, "mine");
        await Assert.ThrowsAsync<RestoreFolderException>(() => ArchiveRestore.RunAsync(archive.Options("full"), RestoreRequest.Latest));
        Assert.Equal("mine", await File.ReadAllTextAsync(file));
    }

    /// <summary>Crashes at every point that a restore passes.</summary>
    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G42")]
    public async Task A_crashed_restore_blocks_node_startup_and_can_be_resumed()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0, 1);
        Fill(archive, 3);
        var crashes = 0;
        for (var at = 1; ; at++)
        {
            var name = $"crash-{at}";
            var options = archive.Options(name) with { ShardsAtOnce = 1, KeepExpired = true };
            var points = new CrashAt(at);
            try
            {
                await ArchiveRestore.RunAsync(
                    options with { Environment = options.Environment with { CrashPoints = points } }, RestoreRequest.Latest);
                break;
            }
            catch (SimulatedCrashException)
            {
                crashes++;
            }

            if (File.Exists(Path.Combine(options.Folder, RestoreMark.FileName)))
                Assert.Contains("restore", Assert.Throws<UnfinishedRestoreException>(() =>
                    RestoreMark.CheckWhole(archive.Environment.Files, options.Folder)).Message, StringComparison.Ordinal);
            else
                Assert.False(File.Exists(Path.Combine(options.Folder, "node.state")), points.Last);
            var report = await ArchiveRestore.RunAsync(options, RestoreRequest.Latest);
            Assert.Equal(archive.Model(), archive.Restored(report, name));
            Directory.Delete(options.Folder, recursive: true);
        }

        Assert.True(crashes > 10, $"only {crashes} points");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task An_archive_that_no_key_opens_leaves_the_folder_free_for_another_restore(bool isStandby)
    {
        using var archive = new RealArchive(new MemoryObjectStore(), Both, -1, 0, 1);
        Fill(archive, 4);
        var options = archive.Options("folder");
        var locked = options with { Identities = [], KeepExpired = !isStandby };
        await Assert.ThrowsAsync<AgeException>(async () =>
        {
            using var standby = isStandby ? ArchiveStandby.Open(locked) : null;
            await (standby?.RunAsync() ?? (Task)ArchiveRestore.RunAsync(locked, RestoreRequest.Latest));
        });

        Assert.Empty(Directory.GetDirectories(options.Folder));
        Assert.Equal(archive.Model(), archive.Restored(await ArchiveRestore.RunAsync(options, RestoreRequest.Latest), "folder"));
    }

    [Fact]
    public async Task A_standby_that_no_key_opens_deletes_only_what_it_has_made()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), Both, -1, 0, 1);
        Fill(archive, 4);
        var locked = archive.Options("folder") with { Identities = [] };
        using var standby = ArchiveStandby.Open(locked);
        var keep = Directory.CreateDirectory(Path.Combine(locked.Folder, "keep"));

        await Assert.ThrowsAsync<AgeException>(() => standby.RunAsync());

        Assert.Equal([keep.FullName], Directory.GetDirectories(locked.Folder));
    }

    [Fact]
    public async Task Only_the_same_request_resumes_an_unfinished_restore()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), Both, -1, 0, 1);
        var moments = Fill(archive, 4);
        var options = archive.Options("half");
        await Assert.ThrowsAsync<SimulatedCrashException>(() =>
            ArchiveRestore.RunAsync(
                options with { Environment = options.Environment with { CrashPoints = new CrashAt(12) } }, RestoreRequest.Latest));
        Assert.Contains("latest",
            (await Assert.ThrowsAsync<RestoreFolderException>(() =>
                ArchiveRestore.RunAsync(options, RestoreRequest.AtTime(moments[0].Moment)))).Message, StringComparison.Ordinal);

        // A repeat without the key keeps what the first run has done.
        await Assert.ThrowsAsync<AgeException>(() => ArchiveRestore.RunAsync(options with { Identities = [] }, RestoreRequest.Latest));
        Assert.NotNull(RestoreMark.Read(options.Environment.Files, options.Folder));

        // Records archived after the restore started are not included.
        var model = archive.Model();
        archive.Put(0, "new", "1");
        archive.Upload(asTail: true);
        Assert.Equal(model, archive.Restored(await ArchiveRestore.RunAsync(options, RestoreRequest.Latest), "half"));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData("delete")]
    [InlineData("flip")]
    [InlineData("truncate")]
    [InlineData("swap")]
    [InlineData("duplicate")]
    [Trait("Guarantee", "G41")]
    public async Task With_one_damaged_object_a_restore_is_complete_or_rejected(string damage)
    {
        var whole = new MemoryObjectStore();
        using var archive = new RealArchive(whole, ArchiveEncoding.Lz4, -1, 0, 1);
        Fill(archive, 5);
        var names = whole.Objects.Keys.ToList();
        var random = new Random(6);
        var (restored, refused) = (0, 0);
        foreach (var name in names)
        {
            var store = whole.Copy();
            var content = (byte[])store.Objects[name].Clone();
            var other = names[(names.IndexOf(name) + 2) % names.Count];
            if (damage == "flip")
                content[random.Next(content.Length)] ^= (byte)(1 << random.Next(8));
            if (damage is "flip" or "delete" or "truncate")
                store.Place(name, damage == "delete" ? null : damage == "truncate" ? content[..random.Next(content.Length)] : content);
            else if (damage == "duplicate")
                store.Place(other, content);
            else
                store.Place(name, store.Objects[other]);
            if (damage == "swap")
                store.Place(other, content);

            archive.Store = store;
            var verified = await ArchiveVerifier.VerifyAsync(
                store, RealArchive.Root, new() { Retries = ArchiveBench.Retries, Identities = [ArchiveBench.Identity] });
            Assert.NotEmpty(verified.Findings);
            var folder = $"{damage}-{names.IndexOf(name)}";
            try
            {
                var report = await ArchiveRestore.RunAsync(archive.Options(folder), RestoreRequest.Latest);
                Assert.Empty(report.Lacking);
                Assert.Equal(archive.Model(), archive.Restored(report, folder));
                restored++;
            }
            catch (StorageException error) when (error is RestoreRefusedException)
            {
                Assert.False(verified.IsSound, $"{damage} {name}: {error.Message}");
                refused++;
            }

            if (Directory.Exists(Path.Combine(archive.Folder, folder)))
                Directory.Delete(Path.Combine(archive.Folder, folder), recursive: true);
        }

        Assert.True(restored > 0 && refused > 0, $"{restored} restored, {refused} refused");
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("truncated")]
    [InlineData("unreadable")]
    public async Task Restoring_an_archive_with_a_lost_end_requires_accept_gap(string damage)
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "a", "1");
        archive.Tick();
        archive.Upload(asTail: false);
        var (last, model) = (archive.LastOf(0), archive.Model());
        archive.Finish();
        archive.Put(0, "a", "2");
        archive.Upload(asTail: true);
        var tail = store.Objects.Keys.Single(static name => name.EndsWith(".tail.lz4", StringComparison.Ordinal));
        if (damage == "unreadable")
            store.Place(tail + ArchiveNames.SideSuffix, [1, 2, 3]);
        else
            store.Place(tail, damage == "missing" ? null : store.Objects[tail][..^1]);

        var refused = await Assert.ThrowsAsync<RestoreRefusedException>(() =>
            ArchiveRestore.RunAsync(archive.Options("refused"), RestoreRequest.Latest));
        Assert.Contains("--accept-gap", refused.Message, StringComparison.Ordinal);
        Assert.Contains(".tail.lz4", refused.Message, StringComparison.Ordinal);
        if (damage != "unreadable")
            Assert.Contains($"records {last.Next} to {archive.LastOf(0)} ", refused.Message, StringComparison.Ordinal);
        var report = await ArchiveRestore.RunAsync(archive.Options("accepted") with { AcceptGap = true }, RestoreRequest.Latest);
        Assert.NotEmpty(report.Lacking);
        Assert.Equal(model, archive.Restored(report, "accepted"));
    }

    /// <summary>Segments, tails and snapshots, one of them of a shard whose log was merged; the model at some moments.</summary>
    private static List<(long Moment, string Model)> Fill(RealArchive archive, int seed)
    {
        var random = new Random(seed);
        var moments = new List<(long, string)>();
        for (var round = 0; round < 6; round++)
        {
            archive.Random(random, 60);
            moments.Add((archive.Now, archive.Model()));
            archive.Random(random, 60);
            archive.Tick();
            archive.Upload(asTail: round % 2 == 1);
            if (round == 3)
                archive.Snapshot(0);
        }

        archive.Finish();
        return moments;
    }
}
