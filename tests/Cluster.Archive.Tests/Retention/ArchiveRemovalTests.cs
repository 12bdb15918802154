using Cluster.Archive.Retention;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Retention;

public sealed class ArchiveRemovalTests
{
    private static readonly Guid Dead = Guid.NewGuid(), Alive = Guid.NewGuid();

    private readonly MemoryObjectStore _store = new();
    private readonly HastyTime _time = new();

    public ArchiveRemovalTests()
    {
        foreach (var (cluster, generation) in new[] { (Dead, 0), (Dead, 1), (Alive, 0) })
        {
            foreach (var name in new[] { ArchiveNames.Info(1), ArchiveNames.Lease(default), "tails/a/1.tail", "tails/a/1.tail.side" })
                _store.Place(ArchiveNames.Root("shop", cluster, generation) + name, [1]);
        }
    }

    [Theory]
    [InlineData("leases/00000000000000000000000000000000.lease")]
    [InlineData("tails/a/2.tail.side")]
    public async Task A_cluster_still_writes_if_it_renews_a_lease_or_adds_an_object_at_the_end_of_the_watch(string name)
    {
        _time.OnTimer = () =>
        {
            if (_time.Elapsed >= ArchiveRemoval.Silence)
                _store.Place(ArchiveNames.Root("shop", Alive, 0) + name, [2]);
        };

        Assert.True(await new ArchiveRemoval(_store, "shop", Alive, _time).IsWrittenAsync(default));
        Assert.False(await new ArchiveRemoval(_store, "shop", Dead, _time).IsWrittenAsync(default));
    }

    [Fact]
    public async Task A_removal_that_is_interrupted_is_finished_by_the_next_and_leaves_other_clusters_and_foreign_objects()
    {
        _store.Place(ArchiveNames.Root("shop", Dead, 0) + "notes.txt", [1]);
        var kept = _store.Objects.Keys.Where(static name => name.Contains($"{Alive:N}") || name.EndsWith(".txt")).Order().ToList();
        var removal = new ArchiveRemoval(_store, "shop", Dead, _time);
        var deletes = 0;
        _store.Fault = (operation, _) => operation == "delete" && ++deletes == 6 ? StoreFault.Denied : StoreFault.None;

        await Assert.ThrowsAsync<ObjectStoreException>(() => removal.DeleteAsync(default));
        Assert.All(await removal.ListAsync(default), static left => Assert.StartsWith(ArchiveNames.Root("shop", Dead, 1), left.Name));
        await removal.DeleteAsync(default);

        Assert.Equal(kept, _store.Objects.Keys.Order());
    }

    [Theory]
    [InlineData("a.side", 59, true)]
    [InlineData("a.side", 60, false)]
    [InlineData("copied.lease a.side", 30, true)]
    [InlineData("a.side own.lease", 0, false)]
    public async Task A_cluster_whose_last_object_is_no_lease_may_run_for_an_hour_after_it(string names, int minutes, bool mayRun)
    {
        var store = new MemoryObjectStore { Clock = _time };
        await PutAsync(store, names);
        _time.Elapsed += TimeSpan.FromMinutes(minutes);

        Assert.Equal(mayRun, await new ArchiveRemoval(store, "shop", Alive, _time).MayBeBetweenUploadsAsync(default));
    }

    [Fact]
    public async Task An_interrupted_removal_leaves_the_lease_that_lets_the_next_one_go_on_at_once()
    {
        var store = new MemoryObjectStore { Clock = _time };
        await PutAsync(store, "z.lease tails/b.side a.lease");
        var removal = new ArchiveRemoval(store, "shop", Alive, _time);
        while (store.Objects.Count > 1)
        {
            var deletes = 0;
            store.Fault = (operation, _) => operation == "delete" && ++deletes > 1 ? StoreFault.Denied : StoreFault.None;
            await Assert.ThrowsAsync<ObjectStoreException>(() => removal.DeleteAsync(default));
            Assert.False(await removal.MayBeBetweenUploadsAsync(default));
        }
    }

    private async Task PutAsync(MemoryObjectStore store, string names)
    {
        foreach (var name in names.Split(' '))
        {
            _time.Elapsed += TimeSpan.FromSeconds(1);
            await store.PutAsync(ArchiveNames.Root("shop", Alive, 0) + name, ObjectContent.FromBytes(new byte[1]), PutCondition.None);
        }
    }

    /// <summary>Each timer is due at once, and its time has then passed.</summary>
    private sealed class HastyTime : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public Action? OnTimer { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + Elapsed;

        public override long GetTimestamp() => Elapsed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Elapsed += dueTime;
            OnTimer?.Invoke();
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
