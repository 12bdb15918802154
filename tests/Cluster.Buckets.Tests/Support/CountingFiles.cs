using Cluster.Platform;
using Cluster.Platform.Files;

namespace Cluster.Buckets.Tests;

/// <summary>Real files, whose bytes are counted as they are read and written.</summary>
internal sealed class CountingFiles : IFileLayer
{
    private readonly IFileLayer _real = CurrentPlatform.Files;

    public long Read { get; private set; }

    public long Written { get; private set; }

    public IDataFile Open(string path, FileOpening opening) => new Counted(_real.Open(path, opening), this);

    public bool FileExists(string path) => _real.FileExists(path);

    public bool FolderExists(string path) => _real.FolderExists(path);

    public void CreateFolder(string path) => _real.CreateFolder(path);

    public IReadOnlyList<string> ListFiles(string folder) => _real.ListFiles(folder);

    public void Rename(string from, string to) => _real.Rename(from, to);

    public void Delete(string path) => _real.Delete(path);

    public void DeleteFolder(string path) => _real.DeleteFolder(path);

    public void SyncFolder(string folder) => _real.SyncFolder(folder);

    public long FreeBytes(string folder) => _real.FreeBytes(folder);

    private sealed class Counted(IDataFile file, CountingFiles counts) : IDataFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination)
        {
            counts.Read += destination.Length;
            return file.Read(offset, destination);
        }

        public void Write(long offset, ReadOnlySpan<byte> source)
        {
            counts.Written += source.Length;
            file.Write(offset, source);
        }

        public void Write(long offset, ReadOnlySpan<IoRange> source) => throw new NotSupportedException("A bucket writes no ranges.");

        public void Sync() => file.Sync();

        public void Truncate(long length) => file.Truncate(length);

        public void Allocate(long length) => file.Allocate(length);

        public void Dispose() => file.Dispose();
    }
}
