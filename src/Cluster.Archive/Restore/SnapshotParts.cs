using Cluster.Storage.Archive;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Layout;

namespace Cluster.Archive.Restore;

/// <summary>
/// Concatenates the decoded parts of an archived snapshot, prefetching the next ones. Reads block and throw the decoders' errors.
/// </summary>
internal sealed class SnapshotParts(LocalCopies copies, ArchiveObject value, IReadOnlyList<AgeIdentity> identities,
    CancellationToken cancellation) : ForwardStream
{
    /// <summary>The parts of a layered snapshot are a quarter as large.</summary>
    private const int LayersAhead = 4;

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
            foreach (var later in value.Files.Skip(_next).Take(value.IsLayered ? LayersAhead : 1))
                copies.Prefetch(later);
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
