using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite.Stores;

/// <summary>An object's stored bytes, by one request per read. All responses must have the same tag, so versions never mix.</summary>
internal sealed class RemoteReplicaFile : ReplicaFile
{
    /// <summary>This much of the start is kept. It holds the headers of age and LTX.</summary>
    public const int HeadBytes = 4 << 10;

    private readonly IObjectStore _store;
    private readonly string _name;
    private readonly RetryPolicy _retries;
    private readonly byte[] _head;
    private readonly string? _tag;
    private long _fetchedBytes;

    /// <summary>Blocks.</summary>
    public RemoteReplicaFile(IObjectStore store, string name, long length, RetryPolicy retries, CancellationToken cancellation)
    {
        (_store, _name, Length, _retries) = (store, name, length, retries);
        _head = new byte[Math.Min(length, HeadBytes)];
        _tag = length == 0 ? null : Fetch(0, _head, cancellation);
    }

    public override long Length { get; }

    public override long FetchedBytes => Volatile.Read(ref _fetchedBytes);

    private ObjectStoreException Replaced => new(ObjectStoreProblem.NotFound, "read", _name, "it has been replaced since it was listed");

    public override void Dispose()
    {
        // No connection is held between reads.
    }

    protected override void Fill(long offset, Span<byte> buffer, CancellationToken cancellation)
    {
        if (offset + buffer.Length <= _head.Length)
            _head.AsSpan((int)offset, buffer.Length).CopyTo(buffer);
        else if (Fetch(offset, buffer, cancellation) != _tag)
            throw Replaced;
    }

    private string? Fetch(long offset, Span<byte> buffer, CancellationToken cancellation)
    {
        // Asking for a byte past the end reveals an object that is longer than the listed one.
        var end = offset + buffer.Length;
        using var range = new ResumingDownload(_store, _name, _retries, cancellation, offset, end == Length ? end + 1 : end);
        try
        {
            var count = range.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
            Interlocked.Add(ref _fetchedBytes, count);
            return count == buffer.Length && range.ReadByte() < 0 ? range.Tag : throw Replaced;
        }
        catch (ObjectStoreException error) when (error.Problem is ObjectStoreProblem.Invalid or ObjectStoreProblem.Mismatch && offset > 0)
        {
            if (_store.FindAsync(_name, cancellation).GetAwaiter().GetResult() is { } now && (now.Tag, now.Bytes) == (_tag, Length))
                throw;
            throw Replaced;
        }
    }
}
