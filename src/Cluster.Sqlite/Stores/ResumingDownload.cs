using Cluster.ObjectStores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite.Stores;

/// <summary>An object as a blocking stream. A broken connection is reopened at the same offset, underneath any decryption.</summary>
internal sealed class ResumingDownload(
    IObjectStore store, string name, RetryPolicy retries, CancellationToken cancellation, long start = 0, long? end = null) : ForwardStream
{
    private ObjectDownload? _download;
    private long _readBytes;

    public string? Tag { get; private set; }

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        for (var attempt = 1; ; attempt++)
        {
            _download ??= OpenAsync(start + _readBytes).GetAwaiter().GetResult();
            if (_readBytes > 0 && _download.Tag != Tag)
                throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "read", name, "the object was replaced during the download");
            Tag = _download.Tag;
            try
            {
                var count = _download.Content.Read(buffer);
                _readBytes += count;
                return count;
            }
            catch (ObjectStoreException error) when (error.IsTransient && attempt < retries.Attempts)
            {
                Disconnect();
                Task.Delay(retries.DelayAfter(attempt), retries.Time, cancellation).GetAwaiter().GetResult();
            }
        }
    }

    protected override void Dispose(bool disposing)
    {
        Disconnect();
        base.Dispose(disposing);
    }

    private Task<ObjectDownload> OpenAsync(long offset) =>
        end is null ? store.OpenAsync(name, offset, cancellation) : store.OpenRangeAsync(name, offset, end.Value - offset, cancellation);

    private void Disconnect()
    {
        _download?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _download = null;
    }
}
