using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Tests;

/// <summary>A store as an application would write it, which fails on demand.</summary>
internal sealed class UnreliableStore(string folder) : IReplicaStore
{
    private readonly IReplicaStore _inner = ReplicaStore.Open(folder);
    private int _requests;

    public bool IsDown { get; set; }

    public bool LosesReplies { get; set; }

    public Func<Task>? BeforeWrite { get; set; }

    public Func<Task>? BeforeList { get; set; }

    public Func<Task>? BeforeOpen { get; set; }

    public int Requests => Volatile.Read(ref _requests);

    public string Type => "unreliable";

    public string Address => folder;

    private static ObjectStoreException Failure => new(ObjectStoreProblem.Unavailable, "reach", "the store", "it is down");

    public Task CheckAsync(CancellationToken cancellation) => Reach().CheckAsync(cancellation);

    public async Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation)
    {
        if (BeforeList is { } wait) await wait();
        return await Reach().ListAsync(level, cancellation);
    }

    public async Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation)
    {
        if (BeforeOpen is { } wait) await wait();
        return await Reach().OpenAsync(file, cancellation);
    }

    public Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation) => Reach().DeleteAsync(files, cancellation);

    public async Task<LtxFileInfo> WriteAsync(
        int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation)
    {
        if (BeforeWrite is { } wait) await wait();
        var file = await Reach().WriteAsync(level, min, max, timestamp, write, cancellation);
        return LosesReplies ? throw Failure : file;
    }

    public ValueTask DisposeAsync() => _inner.DisposeAsync();

    private IReplicaStore Reach()
    {
        Interlocked.Increment(ref _requests);
        return IsDown ? throw Failure : _inner;
    }
}
