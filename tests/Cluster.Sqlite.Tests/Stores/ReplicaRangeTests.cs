using Cluster.ObjectStores.Age;
using Cluster.Sqlite.Stores;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

public sealed class ReplicaRangeTests : IDisposable
{
    private const int Chunk = AgePayload.ChunkBytes;

    private readonly ReplicaFolder _replica = new();

    public void Dispose() => _replica.Dispose();

    [Fact]
    public Task Ranges_are_decrypted_after_a_header_with_many_recipients() => AssertRangesAsync(Encrypted(recipients: 50));

    [Fact]
    public async Task A_store_with_only_the_required_members_has_ranges_and_lists_from_a_TXID()
    {
        IReplicaStore store = new MinimalStore(_replica.Store);
        var (file, bytes) = await WriteAsync(store, 5 * Chunk);
        using var content = await store.OpenForRangesAsync(file);
        Assert.Equal(bytes[^70_000..], Read(content, bytes.Length - 70_000, 70_000));
        Assert.Single(await store.ListFromAsync(file.Level, file.MinTxId));
        Assert.Empty(await store.ListFromAsync(file.Level, file.MinTxId.Next));
    }

    [Fact]
    public async Task A_modified_chunk_and_a_cut_between_chunks_are_detected()
    {
        var store = Encrypted(recipients: 1);
        var (file, bytes) = await WriteAsync(store, 4 * Chunk);
        var path = store.PathOf(file.Level, file.MinTxId, file.MaxTxId);
        var stored = File.ReadAllBytes(path)[..^AgePayload.SealedBytes];
        stored[1000] ^= 1;
        File.WriteAllBytes(path, stored);
        using var content = await store.OpenForRangesAsync(file);
        Assert.Throws<AgeException>(() => Read(content, 0, 1));
        Assert.Equal(bytes[Chunk..(2 * Chunk)], Read(content, Chunk, Chunk));
        Assert.Throws<AgeException>(() => Read(content, content.Length - 1, 1));
    }

    internal static async Task AssertRangesAsync(IReplicaStore store)
    {
        foreach (var length in new[] { 100, Chunk, (5 * Chunk) + 1 })
        {
            var (file, bytes) = await WriteAsync(store, length);
            using var content = await store.OpenForRangesAsync(file);
            Assert.Equal(length, content.Length);
            Assert.Equal(bytes.AsSpan(length / 2, 10).ToArray(), Read(content, length / 2, 10));
            Assert.InRange(content.FetchedBytes, 10, Chunk + 9000);
            foreach (var (offset, count) in new[] { (0, length), (length - 2, 2), (length / 3, length / 2), (length, 0) })
                Assert.Equal(bytes[offset..(offset + count)], Read(content, offset, count));
            Assert.Throws<LtxException>(() => Read(content, length - 1, 2));

            // Windows replaces no open file.
            foreach (var replacement in OperatingSystem.IsWindows() && store.Type == "file" ? [] : new[] { length + 1, 50 })
            {
                await WriteAsync(store, replacement);
                if (store.Type == "file" || length < RemoteReplicaFile.HeadBytes)
                    Assert.Equal(bytes, Read(content, 0, length));
                else
                    Assert.Equal(ObjectStoreProblem.NotFound, Assert.Throws<ObjectStoreException>(() => Read(content, 9000, 9)).Problem);
            }
        }
    }

    private static byte[] Read(IReplicaFile file, long offset, int count)
    {
        var bytes = new byte[count];
        file.Read(offset, bytes);
        return bytes;
    }

    private static async Task<(LtxFileInfo File, byte[] Bytes)> WriteAsync(IReplicaStore store, int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return (await store.WriteAsync(5, new(26), new(27), PageHistory.Second(1), target => target.Write(bytes)), bytes);
    }

    private FolderReplicaStore Encrypted(int recipients) => new(
        _replica.Store.Address, new([], [.. Enumerable.Range(0, recipients).Select(_ => AgeIdentity.Generate().ToSecretText())]));

    private sealed class MinimalStore(IReplicaStore inner) : IReplicaStore
    {
        public string Type => "minimal";

        public string Address => inner.Address;

        public Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation) =>
            inner.ListAsync(level, cancellation);

        public Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation) => inner.OpenAsync(file, cancellation);

        public Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation) => inner.DeleteAsync(files, cancellation);

        public Task<LtxFileInfo> WriteAsync(
            int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation) =>
            inner.WriteAsync(level, min, max, timestamp, write, cancellation);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
