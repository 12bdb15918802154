using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Tests;

/// <summary>Counts what a bucket would charge for. As in a bucket, an open file cannot be read after its deletion.</summary>
internal sealed class MeteredStore(IReplicaStore inner) : IReplicaStore
{
    private int _lists, _names, _reads;

    public int Lists => _lists;

    public int Names => _names;

    public int Reads => _reads;

    public string Type => "metered";

    public string Address => inner.Address;

    public bool CanRead => inner.CanRead;

    public void Reset() => _lists = _names = _reads = 0;

    public Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation) =>
        ListFromAsync(level, TxId.Zero, cancellation);

    public async Task<IReadOnlyList<LtxFileInfo>> ListFromAsync(int level, TxId from, CancellationToken cancellation)
    {
        var files = await inner.ListFromAsync(level, from, cancellation);
        Interlocked.Increment(ref _lists);
        Interlocked.Add(ref _names, files.Count);
        return files;
    }

    public Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation) => inner.OpenAsync(file, cancellation);

    public async Task<IReplicaFile> OpenForRangesAsync(LtxFileInfo file, CancellationToken cancellation) =>
        new Ranges(this, file, await inner.OpenForRangesAsync(file, cancellation));

    public Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation) => inner.DeleteAsync(files, cancellation);

    public Task<LtxFileInfo> WriteAsync(
        int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation) =>
        inner.WriteAsync(level, min, max, timestamp, write, cancellation);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private sealed class Ranges(MeteredStore store, LtxFileInfo info, IReplicaFile file) : IReplicaFile
    {
        public long Length => file.Length;

        public long FetchedBytes => file.FetchedBytes;

        public void Read(long offset, Span<byte> buffer, CancellationToken cancellation)
        {
            Interlocked.Increment(ref store._reads);
            store.OpenAsync(info, cancellation).GetAwaiter().GetResult().Dispose();
            file.Read(offset, buffer, cancellation);
        }

        public void Dispose() => file.Dispose();
    }
}
