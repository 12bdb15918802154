using Cluster.ObjectStores;
using Cluster.ObjectStores.Age;

namespace Cluster.Archive.Restore;

/// <summary>
/// Concatenates the decoded parts of an archived snapshot. Reads block and throw the decoders' errors.
/// </summary>
/// <param name="open">Returns the verified bytes of the part with that number, and what to dispose after them.</param>
internal sealed class SnapshotParts(
    Func<int, (Stream Stored, IDisposable? Owner)> open, ArchiveObject value, IReadOnlyList<AgeIdentity> identities,
    CancellationToken cancellation) : ForwardStream
{
    /// <summary>The parts of a layered snapshot are a quarter as large.</summary>
    private const int LayersAhead = 4;

    private int _next;
    private IDisposable? _copy;
    private Stream? _stored;
    private DecodedContent? _content;

    public override bool CanRead => true;

    /// <summary>Reads local copies, and prefetches the next ones.</summary>
    public static SnapshotParts Of(
        LocalCopies copies, ArchiveObject value, IReadOnlyList<AgeIdentity> identities, CancellationToken cancellation) => new(part =>
    {
        var copy = copies.TakeAsync(value.Files[part], cancellation).GetAwaiter().GetResult();
        foreach (var later in value.Files.Skip(part + 1).Take(value.IsLayered ? LayersAhead : 1))
            copies.Prefetch(later);
        try
        {
            return (copy.Open(), copy);
        }
        catch
        {
            copy.Dispose();
            throw;
        }
    }, value, identities, cancellation);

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
            (_stored, _copy) = open(_next++);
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
