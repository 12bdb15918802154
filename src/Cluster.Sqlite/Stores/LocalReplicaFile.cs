using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite.Stores;

/// <summary>A file in a folder, or the copy of a file that can only be read in sequence.</summary>
internal sealed class LocalReplicaFile(string name, Stream seekable, Spool? copy = null) : ReplicaFile
{
    private readonly Lock _lock = new();
    private long _readBytes;

    public override long Length { get; } = seekable.Length;

    public override long FetchedBytes => copy is null ? Volatile.Read(ref _readBytes) : Length;

    /// <summary>Blocks, and disposes the stream.</summary>
    public static IReplicaFile CopyOf(LtxFileInfo file, Stream content, CancellationToken cancellation)
    {
        var spool = new Spool(null, cancellation);
        try
        {
            using (content) content.CopyTo(spool);
            return new LocalReplicaFile(file.ToString(), spool.OpenRead(), spool);
        }
        catch
        {
            spool.Dispose();
            throw;
        }
    }

    public override void Dispose()
    {
        lock (_lock)
        {
            seekable.Dispose();
            copy?.Dispose();
        }
    }

    protected override void Fill(long offset, Span<byte> buffer, CancellationToken cancellation)
    {
        using var held = _lock.EnterScope();
        try
        {
            seekable.Position = offset;
            seekable.ReadExactly(buffer);
            _readBytes += buffer.Length;
        }
        catch (IOException error)
        {
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "read", name, error.Message, error);
        }
    }
}
