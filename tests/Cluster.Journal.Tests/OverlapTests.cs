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
}
