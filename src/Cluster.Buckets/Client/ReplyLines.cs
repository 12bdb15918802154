using System.Buffers;
using System.IO.Pipelines;

namespace Cluster.Buckets.Client;

/// <summary>The documents of a successful HTTP reply.</summary>
internal sealed class ReplyLines(HttpResponseMessage response, TimeSpan patience) : IDisposable
{
    private static readonly StreamPipeReaderOptions Buffering = new(bufferSize: 16 << 10);

    private readonly JsonTranscoder _transcoder = new();
    private PipeReader? _body;

    /// <summary>The received bytes that no line has taken yet.</summary>
    private ReadOnlySequence<byte> _rest;

    /// <summary>How many of them are known to have no line's end.</summary>
    private long _searched;

    private bool _isComplete;

    /// <summary>As BSON. Null at the end.</summary>
    public byte[]? Current { get; private set; }

    public async Task MoveAsync(CancellationToken cancellation)
    {
        if (await TryMoveAsync(cancellation).ConfigureAwait(false) is { } cut) throw cut;
    }

    /// <summary>Returns the error if the reply has broken off.</summary>
    public async Task<BucketException?> TryMoveAsync(CancellationToken cancellation)
    {
        try
        {
            cancellation.ThrowIfCancellationRequested();
            if (TryTakeLine()) return null;
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(patience);
            do await ReceiveAsync(limit.Token).ConfigureAwait(false);
            while (!TryTakeLine());
            return null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or BucketException)
        {
            cancellation.ThrowIfCancellationRequested();
            return new BucketException(BucketError.Unavailable, $"the reply is incomplete: {e.Message}", e);
        }
    }

    public void Dispose()
    {
        _body?.Complete();
        response.Dispose();
    }

    private async ValueTask ReceiveAsync(CancellationToken cancellation)
    {
        _body?.AdvanceTo(_rest.Start, _rest.End);
        _body ??= PipeReader.Create(await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false), Buffering);
        var received = await _body.ReadAsync(cancellation).ConfigureAwait(false);
        _rest = received.Buffer;
        _isComplete = received.IsCompleted;
    }

    /// <summary>False if it needs more bytes.</summary>
    private bool TryTakeLine()
    {
        var end = _rest.Slice(_searched).PositionOf((byte)'\n');
        _searched = end is null && !_isComplete ? _rest.Length : 0;
        if (end is null && !_isComplete) return false;
        var line = _rest.Slice(0, end ?? _rest.End);
        _rest = _rest.Slice(line.Length + (end is null ? 0 : 1));
        Current = end is null && line.IsEmpty ? null : _transcoder.ToBson(line.IsSingleSegment ? line.FirstSpan : line.ToArray());
        return true;
    }
}
