using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Layout;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// Concatenates the decoded parts of an archived snapshot, prefetching the next part. Reads block and throw the decoders' errors.
/// </summary>
internal sealed class SnapshotParts(LocalCopies copies, ArchiveObject value, IReadOnlyList<AgeIdentity> identities,
    CancellationToken cancellation) : ForwardStream
{
    private int _next;
    private LocalCopies.LocalCopy? _copy;
    private FileStream? _stored;
    private DecodedContent? _content;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            if (_content?.Plain.Read(buffer) is > 0 and var count)
                return count;
            if (buffer.Length == 0 || _next == value.Files.Count)
                return 0;
            ClosePart();
            _copy = copies.TakeAsync(value.Files[_next++], cancellation).GetAwaiter().GetResult();
            if (_next < value.Files.Count)
                copies.Prefetch(value.Files[_next]);
            _stored = _copy.Open();
            _content = ArchiveContent.Decode(_stored, value.Encoding, identities);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            ClosePart();
        base.Dispose(disposing);
    }

    private void ClosePart()
    {
        _content?.Dispose();
        _stored?.Dispose();
        _copy?.Dispose();
        (_content, _stored, _copy) = (null, null, null);
    }
}
