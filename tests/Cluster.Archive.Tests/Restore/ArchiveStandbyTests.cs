using Cluster.Archive.Tests.Support;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

public sealed class ArchiveStandbyTests
{
    [Theory, Trait("Tier", "2")]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Guarantee", "G43")]
    public async Task A_standby_applies_all_archived_records_and_can_be_promoted(int seed)
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0, 1);
        var random = new Random(seed);
        var options = archive.Options("standby");
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        var standby = ArchiveStandby.Open(options);
        for (var round = 0; round < 12; round++)
        {
            archive.Random(random, random.Next(1, 80));
            archive.Tick();
            archive.Upload(asTail: random.Next(2) == 0);
            if (round == 5)
                archive.Snapshot(0);
            var taken = await standby.RunAsync();
            Assert.Empty(taken.Problems);
            Assert.Equal(archive.Now, taken.Through);
            Assert.Equal(0, (await standby.RunAsync()).Records);
            Assert.Throws<UnfinishedRestoreException>(() => RestoreMark.CheckWhole(options.Environment.Files, options.Folder));

            // The standby resumes with or without a clean close.
            if (random.Next(3) == 0)
            {
                if (random.Next(2) == 0)
                    standby.Close();
                standby.Dispose();
                standby = ArchiveStandby.Open(options);
            }
        }

        standby.Close();
        standby.Dispose();
        archive.Store = new MemoryObjectStore(); // the archive is gone
        var cluster = ArchiveStandby.OpenAsCluster(options);
        Assert.Equal(archive.Model(), archive.Restored(new RestoreReport(cluster, [new(0, default), new(1, default)], [], 0), "standby"));
        Assert.Contains(
            "not a standby", Assert.Throws<RestoreFolderException>(() => ArchiveStandby.OpenAsCluster(options)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_standby_crosses_a_gap_with_a_snapshot()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "a", "1");
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        using var standby = ArchiveStandby.Open(archive.Options("standby"));
        await standby.RunAsync();

        // These records are never archived.
        archive.Put(0, "a", "2");
        archive.Put(0, "b", "2");
        archive.Snapshot(0);
        archive.Tick();
        archive.Upload(asTail: true);
        await standby.RunAsync();
        standby.Close();
        standby.Dispose();
        var cluster = ArchiveStandby.OpenAsCluster(archive.Options("standby"));
        Assert.Equal("0 a=2\n0 b=2\n", archive.Restored(new RestoreReport(cluster, [new(0, default)], [], 0), "standby"));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_standby_interrupted_at_any_step_opens_with_all_that_it_had(bool followsAgain)
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "a", "1");
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        var (oldStore, oldModel) = (store.Copy(), archive.Model());
        archive.Put(0, "only in the snapshot", "2");
        archive.Snapshot(0);
        archive.Tick();
        archive.Upload(asTail: true);
        var steps = new HashSet<string>();
        for (var at = 1; ; at++)
        {
            var options = archive.Options($"{at}");
            await FollowAsync(options with { Store = oldStore });
            var points = new CrashAt(at);
            var crashing = options with { Environment = options.Environment with { CrashPoints = points } };
            var hasFollowed = false;
            try
            {
                hasFollowed = await FollowAsync(crashing);
                ArchiveStandby.OpenAsCluster(crashing);
                break;
            }
            catch (SimulatedCrashException)
            {
                steps.Add(points.Last);
            }

            hasFollowed = hasFollowed || (followsAgain && await FollowAsync(options));
            var restored = archive.Restored(new RestoreReport(ArchiveStandby.OpenAsCluster(options), [new(0, default)], [], 0), $"{at}");
            Assert.True(restored == archive.Model() || (!hasFollowed && restored == oldModel), $"after {points.Last}: '{restored}'");
            Assert.Equal(2, Directory.GetDirectories(options.Folder).Length);
        }

        Assert.Superset(new HashSet<string> { "restore.unpacked", "restore.discarded", "restore.founded" }, steps);
    }

    [Fact]
    public async Task A_standby_that_lost_a_shard_opens_only_after_it_has_followed_again()
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4, -1, 0);
        archive.Put(0, "a", "1");
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        var options = archive.Options("standby");
        await FollowAsync(options);
        Directory.Delete(Path.Combine(options.Folder, "shard-0"), recursive: true);
        Assert.Contains("shard-0", Assert.Throws<RestoreFolderException>(() => ArchiveStandby.OpenAsCluster(options)).Message,
            StringComparison.Ordinal);
        await FollowAsync(options);
        Assert.Equal("0 a=1\n",
            archive.Restored(new RestoreReport(ArchiveStandby.OpenAsCluster(options), [new(0, default)], [], 0), "standby"));
    }

    internal static async Task<bool> FollowAsync(RestoreOptions options)
    {
        using var standby = ArchiveStandby.Open(options);
        var round = await standby.RunAsync();
        standby.Close();
        return round.IsComplete;
    }
}
