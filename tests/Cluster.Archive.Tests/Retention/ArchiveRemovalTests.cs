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

    /// <summary>Each timer is due at once, and its time has then passed.</summary>
    private sealed class HastyTime : TimeProvider
    {
        public TimeSpan Elapsed { get; private set; }

        public Action? OnTimer { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Elapsed += dueTime;
            OnTimer?.Invoke();
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
