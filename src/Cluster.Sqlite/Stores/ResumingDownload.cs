using Cluster.Storage.Archive;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite;

/// <summary>An object as a blocking stream. A broken connection is reopened at the same offset, underneath any decryption.</summary>
internal sealed class ResumingDownload(IObjectStore store, string name, RetryPolicy retries, CancellationToken cancellation) : ForwardStream
{
    private ObjectDownload? _download;
    private string? _tag;
    private long _offset;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        for (var attempt = 1; ; attempt++)
        {
            _download ??= store.OpenAsync(name, _offset, cancellation).GetAwaiter().GetResult();
            if (_offset > 0 && _download.Tag != _tag)
                throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "read", name, "the object was replaced during the download");
            _tag = _download.Tag;
            try
            {
                var count = _download.Content.Read(buffer);
                _offset += count;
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

    private void Disconnect()
    {
        _download?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _download = null;
    }
}
