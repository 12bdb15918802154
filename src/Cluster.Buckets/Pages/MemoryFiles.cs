using Cluster.Platform.Files;

namespace Cluster.Buckets.Pages;

/// <summary>The files of a bucket in memory. They have no names: each is new, and lives as long as its handle.</summary>
internal sealed class MemoryFiles : IFileLayer
{
    public IDataFile Open(string path, FileOpening opening) => new MemoryFile(path);

    public bool FileExists(string path) => false;

    public bool FolderExists(string path) => false;

    public IReadOnlyList<string> ListFiles(string folder) => [];

    public long FreeBytes(string folder) => long.MaxValue;

    public void CreateFolder(string path) => throw new NotSupportedException();

    public void Rename(string from, string to) => throw new NotSupportedException();

    public void DeleteFolder(string path) => throw new NotSupportedException();

    public void Delete(string path)
    {
    }

    public void SyncFolder(string folder)
    {
    }

    private sealed class MemoryFile(string path) : IDataFile
    {
        private readonly MemoryStream _bytes = new();

        public string Path => path;

        public long Length => _bytes.Length;

        public int Read(long offset, Span<byte> destination)
        {
            lock (_bytes)
            {
                _bytes.Position = offset;
                return _bytes.Read(destination);
            }
        }

        public void Write(long offset, ReadOnlySpan<byte> source)
        {
            lock (_bytes)
            {
                _bytes.Position = offset;
                _bytes.Write(source);
            }
        }

        public unsafe void Write(long offset, ReadOnlySpan<IoRange> source)
        {
            foreach (var (address, length) in source)
            {
                Write(offset, new ReadOnlySpan<byte>((void*)address, length));
                offset += length;
            }
        }

        public void Truncate(long length)
        {
            lock (_bytes) _bytes.SetLength(length);
        }

        public void Allocate(long length) => Truncate(Math.Max(length, Length));

        public void Sync()
        {
        }

        public void Dispose() => _bytes.Dispose();
    }
}
