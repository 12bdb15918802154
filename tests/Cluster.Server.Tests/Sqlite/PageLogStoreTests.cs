using Cluster.Server.Sqlite;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;
using Cluster.Sqlite.Compaction;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;
using Xunit;

namespace Cluster.Server.Tests.Sqlite;

public sealed class PageLogStoreTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly LiveShards _shards = new(1);

    private PageLog Log => DatabaseContext.LogOf(_shards.Backend.Router, "app");

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _shards.DisposeAsync();

    [Fact]
    public async Task The_small_inputs_of_a_merge_take_one_round_trip()
    {
        await using var database = new TestDatabase(Log);
        var files = await CommitAsync(database, count: 10);
        var keys = new ObservedKeys(_shards.Backend.Router);
        var store = new PageLogStore(new PageLog(keys, Log.Name));
        using var inputs = new MergeInputs(store.OpenerOf(files, default), temporaryFolder: null, default);

        var merge = await Task.Run(() => inputs.Open(files));
        await Task.Run(() => merge.WriteTo(Stream.Null, null, default));

        Assert.Equal((files[0].MinTxId, files[^1].MaxTxId), (merge.Header.MinTxId, merge.Header.MaxTxId));
        Assert.Equal(files.Sum(file => file.Bytes), Assert.Single(keys.Reads));
    }

    [Fact]
    public async Task An_input_that_is_gone_is_not_found()
    {
        await using var database = new TestDatabase(Log);
        var files = await CommitAsync(database, count: 2);
        var gone = files[^1] with { MinTxId = new TxId(1000), MaxTxId = new TxId(1000) };
        var open = new PageLogStore(Log).OpenerOf([.. files, gone], default);

        Assert.Equal(ObjectStoreProblem.NotFound, (await Assert.ThrowsAsync<ObjectStoreException>(() => open(gone))).Problem);
    }

    private async Task<LtxFileInfo[]> CommitAsync(TestDatabase database, int count)
    {
        var writer = await database.TakeOverAsync();
        for (int i = 0; i < count; i++)
        {
            TestDatabase.Run(writer.Path, "CREATE TABLE IF NOT EXISTS t(v)", $"INSERT INTO t VALUES({i})");
            await writer.SyncAsync();
        }

        var files = await new PageLogStore(Log).ListAsync(0);
        Assert.True(files.Count >= count);
        return [.. files];
    }
}
