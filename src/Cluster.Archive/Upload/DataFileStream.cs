using Cluster.ObjectStores;
using Cluster.Storage.Errors;
using Cluster.Storage.Integrity.Checks;

namespace Cluster.Archive.Upload;

/// <summary>Streams a prefix of a file. Does not own the file.</summary>
internal sealed class DataFileStream(CheckedFile file, long length) : ForwardStream
{
    private long _offset;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        var wanted = (int)Math.Min(buffer.Length, length - _offset);
        if (wanted == 0)
            return 0;
        if (!file.TryRead(_offset, buffer[..wanted]))
            throw new WalCorruptException(file.Path, _offset, Lsn.None, "the file has been truncated");
        _offset += wanted;
        return wanted;
    }
}
