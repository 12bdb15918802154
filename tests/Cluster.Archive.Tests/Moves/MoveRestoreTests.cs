using System.Text;
using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Keys;
using Cluster.TestSupport.ObjectStores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Moves;

public sealed class MoveRestoreTests
{
    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G41")]
    public async Task A_restore_to_each_step_of_a_split_a_cancelled_move_and_a_join_has_every_key_once()
    {
        using var archive = new MovingArchive();
        archive.Move(3);
        archive.Begin(4);
        archive.Cancel();
        archive.Move(2);
        archive.Upload();
        foreach (var (time, keys) in archive.Moments)
            Assert.Equal(keys, await archive.RestoreAsync(RestoreRequest.AtTime(time)));
        Assert.Equal(archive.Model, await archive.RestoreAsync(RestoreRequest.Latest));
        var window = Assert.Single((await PointsAsync(archive)).Windows);
        Assert.True(window.From <= archive.Moments[0].Time);
        Assert.Equal(archive.Real.Now, window.Through);
        Assert.Empty((await VerifyAsync(archive)).Findings);
    }

    /// <summary>The fixture is never changed. CLUSTER_WRITE_GOLDEN_MOVE names a folder for a new one.</summary>
    [Fact]
    public async Task An_archive_with_a_map_of_version_2_verifies_and_restores_on_both_sides_of_its_move()
    {
        using var archive = new MovingArchive();
        archive.Move(2);
        archive.Upload();
        if (Environment.GetEnvironmentVariable("CLUSTER_WRITE_GOLDEN_MOVE") is { Length: > 0 } folder)
        {
            foreach (var (name, bytes) in ((MemoryObjectStore)archive.Real.Store).Objects)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(folder, name))!);
                await File.WriteAllBytesAsync(Path.Combine(folder, name), bytes);
            }
        }

        await using var store = StoreAddress.Parse(ArchiveSamples.Fixture("archive-v2-move")).OpenForReading(ArchiveBench.Retries);
        archive.Real.Store = store;
        Assert.Empty((await VerifyAsync(archive)).Findings);
        Assert.Equal(archive.Moments[0].Keys, await archive.RestoreAsync(RestoreRequest.AtTime(archive.Moments[0].Time)));
        Assert.Equal(archive.Model, await archive.RestoreAsync(RestoreRequest.Latest));
    }

    [Fact]
    public async Task A_restore_before_a_move_keeps_its_numbers_and_leaves_no_move_under_way()
    {
        using var archive = new MovingArchive();
        var before = archive.Real.Now;
        archive.Move(2);
        archive.Begin(3);
        archive.Upload();
        var history = (await ArchiveRestore.RunAsync(archive.NewFolder(), RestoreRequest.AtTime(before))).Cluster.History!;
        Assert.Equal((6, 2, 0), (history.Shards.Count, history.Newest, history[0].LeftIn));
        Assert.Empty(history.Moves);
    }

    [Fact]
    public async Task Children_that_are_not_archived_yet_hold_up_nothing()
    {
        using var archive = new MovingArchive();
        archive.Begin(1);
        archive.Upload(except: 1);
        Assert.Equal(archive.Model, await archive.RestoreAsync(RestoreRequest.AtTime(archive.Real.Now)));
        Assert.Equal(archive.Model, await archive.RestoreAsync(RestoreRequest.Latest));
        Assert.Equal(archive.Real.Now, Assert.Single((await PointsAsync(archive)).Windows).Through);
        archive.Real.Upload(asTail: false);
        archive.Real.StoreHeads();
        Assert.True((await VerifyAsync(archive)).IsSound);
    }

    [Fact]
    public async Task A_lost_child_is_an_error_and_no_reason_to_restore_its_parent()
    {
        using var archive = new MovingArchive();
        var (before, keys) = archive.Moments[^1];
        archive.Move(2);
        archive.Upload();
        await archive.DeleteAsync("/shard-2/");
        await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.AtTime(archive.Real.Now)));
        await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.Latest));
        Assert.False((await VerifyAsync(archive)).IsSound);
        Assert.Equal(keys, await archive.RestoreAsync(RestoreRequest.AtTime(before)));
    }

    [Fact]
    public async Task The_latest_state_needs_consent_if_a_child_has_served_and_its_sibling_is_not_archived_as_ready()
    {
        using var archive = new MovingArchive();
        archive.Begin(2);
        archive.Seal();
        archive.Upload();
        var atSeal = archive.Model;
        archive.Open();
        archive.Upload(except: 2);
        var refused = await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.Latest));
        Assert.Equal("shard-2", Assert.Single(refused.Damage).Name);
        Assert.Equal(atSeal, await archive.RestoreAsync(RestoreRequest.Latest, acceptGap: true));
        var late = await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.AtTime(archive.Real.Now)));
        Assert.Equal(RestoreObstacle.TooLate, Assert.Single(late.Problems).Kind);
    }

    [Fact]
    public async Task An_archive_that_has_lost_the_map_of_a_move_is_refused()
    {
        using var archive = new MovingArchive();
        archive.Move(2);
        archive.Upload();
        foreach (var info in archive.Infos)
            await archive.DeleteAsync(info);
        var refused = await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.Latest, acceptGap: true));
        Assert.Contains("no cluster-*.info object describes", refused.Message, StringComparison.Ordinal);
        Assert.False((await VerifyAsync(archive)).IsSound);
    }

    [Fact]
    public async Task A_record_of_a_parent_or_a_child_names_a_moment_and_a_partial_copy_is_never_restored_alone()
    {
        using var archive = new MovingArchive();
        archive.Begin(2);
        var (ofParent, ofCopy, keys) = (archive.Real.LastOf(0), archive.Real.LastOf(1), archive.Model);
        var copied = archive.Moments[^2].Keys;
        archive.Seal();
        archive.Open();
        archive.Upload();
        Assert.Equal(keys, await archive.RestoreAsync(RestoreRequest.AtRecord(0, ofParent, onlyShard: false)));
        Assert.Equal(copied, await archive.RestoreAsync(RestoreRequest.AtRecord(1, ofCopy, onlyShard: false)));
        await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.AtRecord(1, ofCopy, onlyShard: true)));
        var first = await archive.RestoreAsync(RestoreRequest.AtRecord(1, archive.Real.LastOf(1), onlyShard: true));
        var second = await archive.RestoreAsync(RestoreRequest.AtRecord(2, archive.Real.LastOf(2), onlyShard: true));
        Assert.Equal(archive.Model.Split(' ').Order(), $"{first} {second}".Split(' ').Order());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task A_standby_can_be_promoted_at_every_step_of_a_move(int last)
    {
        using var archive = new MovingArchive();
        var options = archive.NewFolder();
        Action[] steps =
        [
            () => archive.Begin(2), archive.Seal, () => archive.Mark([archive.Children[0]], MovePhase.Ready), archive.Open,
            () =>
            {
                archive.Finish();
                archive.DropParents();
                archive.Begin(3);
                archive.Cancel();
            },
            () => archive.Move(1),
        ];
        foreach (var step in steps.Take(last + 1).Prepend(() => archive.Write(3)))
        {
            step();
            archive.Upload();
            using var standby = ArchiveStandby.Open(options);
            var round = await standby.RunAsync();
            Assert.Empty(round.Problems);
            Assert.Equal(archive.Real.Now, round.Through);
        }

        Assert.Equal(archive.Model, archive.KeysOf(options, ArchiveStandby.OpenAsCluster(options)));
    }

    [Fact]
    public async Task A_search_shows_no_record_of_the_copy_as_a_change()
    {
        using var archive = new MovingArchive();
        archive.Real.Put(0, "0", "before");
        archive.Begin(1);
        archive.Real.FlushAll(1);
        archive.Seal();
        archive.Mark([1], MovePhase.Ready);
        archive.Real.Put(1, "0", "after");
        var written = archive.Real.LastOf(1);
        archive.Upload();
        var catalog = await ArchiveCatalog.ReadAsync(archive.Real.Store, archive.Real.Place, ArchiveBench.Retries);
        var changes = new List<ArchivedChange>();
        var search = new ArchiveSearch(archive.Real.Store, catalog, [], ArchiveBench.Retries);
        Assert.Empty(await search.RunAsync(1, Encoding.UTF8.GetBytes("0"), changes.Add));
        Assert.Equal(written, Assert.Single(changes).Lsn);
    }

    [Fact]
    public async Task Retention_keeps_parents_while_a_moment_needs_them_and_frees_them_afterwards()
    {
        using var archive = new MovingArchive();
        var policy = new RetentionPolicy { KeepFor = TimeSpan.Zero, SnapshotsMin = 1 };
        var retention = new RetentionRunner(archive.Real.Store, archive.Real.Place, ArchiveBench.Retries);
        archive.Upload();
        archive.Real.Snapshot(-1);
        var (before, keys) = (archive.Real.Now, archive.Model);
        archive.Move(2);
        archive.Move(1);
        archive.Upload();
        await retention.RunAsync(policy, default);
        Assert.Equal(keys, await archive.RestoreAsync(RestoreRequest.AtTime(before)));

        archive.Real.Snapshot(-1);
        archive.Real.Snapshot(3);
        archive.Write(5);
        archive.Upload();
        await retention.RunAsync(policy, default);
        var catalog = await ArchiveCatalog.ReadAsync(archive.Real.Store, archive.Real.Place, ArchiveBench.Retries);
        Assert.Equal([-1, 3], catalog.KnownEnds().Keys.Where(shard => catalog.Objects.Any(value => Has(value, shard))).Order());
        Assert.Empty((await VerifyAsync(archive)).Findings);
        Assert.Equal(archive.Model, await archive.RestoreAsync(RestoreRequest.AtTime(archive.Real.Now)));
        Assert.Equal(archive.Model, await archive.RestoreAsync(RestoreRequest.Latest));
        var early = await Assert.ThrowsAsync<RestoreRefusedException>(() => archive.RestoreAsync(RestoreRequest.AtTime(before)));
        Assert.All(early.Problems, static problem => Assert.Equal(RestoreObstacle.TooEarly, problem.Kind));

        static bool Has(ArchiveObject value, int shard) => value.Ranges.Any(range => range.Shard == shard);
    }

    private static Task<RestorePoints> PointsAsync(MovingArchive archive) =>
        RestorePoints.ReadAsync(archive.Real.Store, archive.Real.Place, ArchiveBench.Retries);

    private static Task<ArchiveVerification> VerifyAsync(MovingArchive archive) =>
        ArchiveVerifier.VerifyAsync(archive.Real.Store, archive.Real.Place, new ArchiveVerifyOptions { Retries = ArchiveBench.Retries });
}
