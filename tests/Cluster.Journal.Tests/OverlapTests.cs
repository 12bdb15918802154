using Akka.Persistence.Replicated.Client;

namespace Cluster.Journal.Tests;

/// <summary>Operations of one persistence id that meet each other.</summary>
[Collection(nameof(SharedNode))]
public class OverlapTests(SharedNode shared)
{
    [Fact]
    public async Task A_recovery_sees_nothing_of_what_its_predecessor_is_deleting()
    {
        await using var app = shared.Start();
        var actor = await app.RecoverAsync("a");
        await actor.PersistAsync([.. Enumerable.Repeat("old", 5000), "kept"]);
        actor.Actor.Tell((Recorder recorder) => recorder.DeleteMessages(5000));
        await actor.Actor.GracefulStop(Client.Patience);
        Assert.Equal(["kept"], (await app.RecoverAsync("a")).Events);
    }

    [Fact]
    public async Task Another_system_sees_all_of_a_deletion_after_its_first_step()
    {
        await using var app = shared.Start();
        await app.PersistAsync("a", [.. Enumerable.Repeat("old#t", 500), "kept#t"]);
        Assert.Equal(":128", await shared.Node.CallAsync($"JOURNAL.TRIM {Store.Of(app.System).PartitionOf("a").Key} a 500"));
        Assert.Equal(["kept#t"], (await app.RecoverAsync("a")).Events);
        Assert.Single(await app.ListAsync(app.Queries.CurrentEventsByTag("t")));
    }

    [Fact]
    public async Task A_recovery_that_a_deletion_overtakes_fails()
    {
        await using var app = shared.Start();
        await app.PersistAsync("a", [new Gate(), .. Enumerable.Repeat(new byte[130 << 10], 5)]);
        var recovery = app.RecoverAsync("a");
        await Gate.Reached.Task.WaitAsync(Client.Patience);
        await Store.Of(app.System).PartitionOf("a").DeleteAsync("a", 5);
        Gate.Open.Set();
        Assert.Contains("during this recovery", (await Record.ExceptionAsync(() => recovery))?.Message);
    }

    [Fact]
    public async Task A_late_repetition_neither_replaces_a_snapshot_nor_brings_a_deleted_one_back()
    {
        await using var app = shared.Start();
        var actor = await app.RecoverAsync("a");
        // The token is that of a writer whose clock is decades ahead.
        string save = $"JOURNAL.SAVE {Store.Of(app.System).PartitionOf("a").Key} a 0 {1L << 62} 0 0 1 older";
        await shared.Node.CallAsync(save);
        await actor.SaveAsync("newer");
        await shared.Node.CallAsync(save);
        Assert.Equal("newer", (await app.RecoverAsync("a")).Snapshot);
        await actor.DoAsync<DeleteSnapshotsSuccess>(recorder => recorder.DeleteSnapshots(SnapshotSelectionCriteria.Latest));
        await shared.Node.CallAsync(save);
        Assert.Null((await app.RecoverAsync("a")).Snapshot);
    }

    /// <summary>An event that holds up its replay.</summary>
    private sealed class Gate
    {
        public static readonly TaskCompletionSource Reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        public static readonly ManualResetEventSlim Open = new();

        public bool IsPassed { get => true; set => Assert.True(value && Reached.TrySetResult() && Open.Wait(Client.Patience)); }
    }
}
