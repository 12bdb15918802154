using Cluster.Sqlite.Stores;
using Cluster.Storage.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>A temporary folder with a replica, and room for restored databases.</summary>
internal sealed class ReplicaFolder : IDisposable
{
    public ReplicaFolder(string? fixture = null)
    {
        Store = new FolderReplicaStore(Path.Combine(Root, "replica"));
        if (fixture is not null)
            Fixtures.CopyReplica(fixture, Store.Address);
    }

    public string Root { get; } = Directory.CreateTempSubdirectory("cluster-ltx-").FullName;

    public FolderReplicaStore Store { get; }

    public string Output => Path.Combine(Root, "out.db");

    public string PathOf(int level, ulong min, ulong max) => Store.PathOf(level, new TxId(min), new TxId(max));

    public void Damage(int level, ulong min, ulong max)
    {
        var bytes = File.ReadAllBytes(PathOf(level, min, max));
        bytes[^1] ^= 1;
        File.WriteAllBytes(PathOf(level, min, max), bytes);
    }

    public async Task<byte[]> RestoreAsync(SqliteRestoreOptions? options = null, IReplicaStore? store = null)
    {
        File.Delete(Output);
        await SqliteRestore.RestoreAsync(store ?? Store, Output, options);
        return await File.ReadAllBytesAsync(Output);
    }

    /// <summary>Asserts that the restore fails and leaves no file. Returns the message.</summary>
    public async Task<string> AssertRejectedAsync(SqliteRestoreProblem problem, SqliteRestoreOptions? options = null)
    {
        var error = await Assert.ThrowsAsync<SqliteRestoreException>(() => RestoreAsync(options));
        Assert.Equal(problem, error.Problem);
        Assert.Empty(Directory.GetFiles(Root));
        return error.Message;
    }

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
