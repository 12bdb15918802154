using Cluster.Storage.Sqlite;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>A database, a replica folder, and replicators that work only when the test calls them.</summary>
public abstract class ReplicatorTestBase : IDisposable
{
    private protected LiveDatabase Database { get; } = new();

    protected ManualTimeProvider Time { get; } = new();

    protected SqliteReplicatorOptions Manual => new() { IsManual = true, Time = Time, ShutdownSyncTimeout = TimeSpan.Zero };

    protected string Replica => Database.PathOf("replica");

    protected string Meta => Database.PathOf(".app.db-replicate");

    public void Dispose()
    {
        Database.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static async Task UntilAsync(Func<bool> condition)
    {
        using var patience = new CancellationTokenSource(LiveDatabase.Patience);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!condition()) await timer.WaitForNextTickAsync(patience.Token);
    }

    protected Task<SqliteReplicator> StartAsync(SqliteReplicatorOptions? options = null) =>
        SqliteReplicator.StartAsync(Database.Path, Replica, options ?? Manual);

    /// <summary>Returns the last transaction id.</summary>
    protected async Task<ulong> WriteAsync(SqliteReplicator replicator, int syncs = 1, bool upload = true)
    {
        for (int i = 0; i < syncs; i++)
        {
            Database.Insert(3);
            Time.Advance(TimeSpan.FromSeconds(1));
            await replicator.SyncAsync(upload, default);
        }

        return replicator.Status.TxId.Value;
    }

    protected string Level0File(ulong txId) => Path.Join(Replica, "ltx", "0", LtxFormat.FileName(new(txId), new(txId)));

    protected async Task<string> FilesAsync()
    {
        await using var store = ReplicaStore.Open(Replica);
        return string.Join(' ', (await store.ListAllAsync()).Select(file => $"{file.Level}:{file.MinTxId.Value}-{file.MaxTxId.Value}"));
    }

    protected async Task AssertRestoresAsync(ReplicaOptions? replica = null) => Database.AssertEquals(await RestoreAsync(null, replica));

    /// <summary>Returns the path of the copy.</summary>
    protected async Task<string> RestoreAsync(TxId? txId = null, ReplicaOptions? replica = null)
    {
        string output = Database.PathOf(Path.GetRandomFileName());
        await using var store = ReplicaStore.Open(replica ?? new ReplicaOptions { Path = Replica });
        await SqliteRestore.RestoreAsync(store, output, new() { TxId = txId });
        return output;
    }

    /// <summary>Asserts that the database is refused and the replica untouched, and returns a replicator that was told to go on.</summary>
    /// <param name="running">It is refused first, and then ended.</param>
    protected async Task<SqliteReplicator> SupersedeAsync(SqliteReplicator? running = null)
    {
        string files = await FilesAsync();
        if (running is not null)
        {
            await Assert.ThrowsAsync<ReplicaHistoryException>(() => running.SyncAsync());
            await running.AbortAsync();
        }

        var refusal = await Assert.ThrowsAsync<ReplicaHistoryException>(() => StartAsync());
        Assert.Equal(files, await FilesAsync());
        var replicator = await StartAsync(Manual with { Supersede = refusal.TxId });
        await replicator.SyncAsync();
        return replicator;
    }
}
