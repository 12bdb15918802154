namespace Cluster.Storage.Integrity.Mending;

/// <summary>A read-only view in which a page that the disk cannot read has zeros. Does not own the file.</summary>
internal sealed class ZeroFilledFile(IDataFile file) : IDataFile
{
    private const int PageBytes = 4096;

    public string Path => file.Path;

    public long Length => file.Length;

    public int Read(long offset, Span<byte> destination)
    {
        try
        {
            return file.Read(offset, destination);
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Io)
        {
            destination = destination[..(int)Math.Clamp(Length - offset, 0, destination.Length)];
            destination.Clear();
        }

        var count = PageBytes - (int)(offset % PageBytes);
        for (var at = 0; count < destination.Length && at < destination.Length;)
            at += Math.Max(1, Read(offset + at, destination[at..Math.Min(destination.Length, at == 0 ? count : at + PageBytes)]));
        return destination.Length;
    }

    public void Write(long offset, ReadOnlySpan<byte> source) => throw new NotSupportedException();

    public void Write(long offset, ReadOnlySpan<IoRange> source) => throw new NotSupportedException();

    public void Sync() => throw new NotSupportedException();

    public void Truncate(long length) => throw new NotSupportedException();

    public void Allocate(long length) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
