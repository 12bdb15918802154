using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Storage;

namespace Cluster.TestSupport.Storage;

/// <summary>Real files whose syncs fail on demand, and that count what is read.</summary>
internal sealed class FaultyFiles : IFileLayer
{
    private readonly ISystemFiles _real = CurrentPlatform.Files;

    private long _readBytes;

    private int _failedSyncs;

    public volatile bool SyncsFail;

    /// <summary>Less than the low watermark is reported as free, but more than half of it. Writes still succeed.</summary>
    public volatile bool IsNearlyFull;

    /// <summary>Whether reads find their data in the page cache, regardless of the real one.</summary>
    public volatile bool AreCached;

    /// <summary>Selects the files whose syncs fail.</summary>
    public Func<string, bool>? FailingSyncs { get; set; }

    public Task ReadsWaitFor { get; set; } = Task.CompletedTask;

    public int FailedSyncs => Volatile.Read(ref _failedSyncs);

    public long ReadBytes => Interlocked.Read(ref _readBytes);

    public IDataFile Open(string path, FileOpening opening) => new FaultyFile(this, _real.Open(path, opening));

    public bool FileExists(string path) => _real.FileExists(path);

    public bool FolderExists(string path) => _real.FolderExists(path);

    public void CreateFolder(string path) => _real.CreateFolder(path);

    public IReadOnlyList<string> ListFiles(string folder) => _real.ListFiles(folder);

    public void Rename(string from, string to) => _real.Rename(from, to);

    public void Delete(string path) => _real.Delete(path);

    public void DeleteFolder(string path) => _real.DeleteFolder(path);

    public void SyncFolder(string folder) => _real.SyncFolder(folder);

    public long FreeBytes(string folder) => IsNearlyFull ? 100 << 20 : _real.FreeBytes(folder);

    private sealed class FaultyFile(FaultyFiles layer, IDataFile real) : IDataFile
    {
        public string Path => real.Path;

        public long Length => real.Length;

        public int Read(long offset, Span<byte> destination)
        {
            layer.ReadsWaitFor.Wait();
            Interlocked.Add(ref layer._readBytes, destination.Length);
            return real.Read(offset, destination);
        }

        public bool TryReadCached(long offset, Span<byte> destination) =>
            layer.AreCached && real.Read(offset, destination) == destination.Length;

        public void Write(long offset, ReadOnlySpan<byte> source) => real.Write(offset, source);

        public void Write(long offset, ReadOnlySpan<IoRange> source) => real.Write(offset, source);

        public void Sync()
        {
            if (layer.SyncsFail || layer.FailingSyncs?.Invoke(Path) == true)
            {
                Interlocked.Increment(ref layer._failedSyncs);
                throw new StorageFailedException(StorageFailure.Io, "sync", Path, 5);
            }

            real.Sync();
        }

        public void Truncate(long length) => real.Truncate(length);

        public void Allocate(long length) => real.Allocate(length);

        public void Dispose() => real.Dispose();
    }
}
