using Cluster.Platform.Threading;

namespace Cluster.Sqlite.Restore;

/// <summary>Downloads the next files into spools while the current one is applied. Very large files are streamed in their turn.</summary>
internal sealed class ReadAhead : IDisposable
{
    private const long SpooledBytesMax = 64 << 20;

    private readonly Queue<Source> _waiting;
    private readonly Queue<(Source Source, Task<Spool>? Download)> _started = new();
    private readonly int _parallelism;
    private readonly string _folder;
    private readonly CancellationTokenSource _stop;
    private Spool? _spool;
    private Stream? _current;

    public ReadAhead(IEnumerable<Source> sources, int parallelism, string folder, CancellationToken cancellation)
    {
        (_waiting, _parallelism, _folder) = (new(sources), parallelism, folder);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
    }

    /// <summary>The content of the next file, valid until the next call. Blocks.</summary>
    public Stream Next()
    {
        CloseCurrent();
        while (_started.Count < _parallelism && _waiting.TryDequeue(out var next))
        {
            var spooled = _started.Count > 0 && next.Bytes <= SpooledBytesMax;
            _started.Enqueue((next, spooled ? WorkerPool.Shared.RunAsync(() => Download(next), _stop.Token) : null));
        }

        var (source, download) = _started.Dequeue();
        _spool = download?.GetAwaiter().GetResult();
        return _current = _spool?.OpenRead() ?? source.Open(_stop.Token).GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        _stop.Cancel();
        CloseCurrent();
        foreach (var download in _started.Select(started => started.Download).OfType<Task<Spool>>())
        {
            // Downloads are left over only if the restore has already failed with an error of its own.
            ((Task)download).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
            if (download.IsCompletedSuccessfully)
                download.Result.Dispose();
        }

        _stop.Dispose();
    }

    private Spool Download(Source source)
    {
        using var content = source.Open(_stop.Token).GetAwaiter().GetResult();
        var spool = new Spool(_folder, _stop.Token);
        try
        {
            content.CopyTo(spool);
            return spool;
        }
        catch
        {
            spool.Dispose();
            throw;
        }
    }

    private void CloseCurrent()
    {
        _current?.Dispose();
        _spool?.Dispose();
        (_current, _spool) = (null, null);
    }

    public sealed record Source(long Bytes, Func<CancellationToken, Task<Stream>> Open);
}
