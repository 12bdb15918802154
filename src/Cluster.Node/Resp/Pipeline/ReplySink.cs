using System.Buffers;
using System.IO.Pipelines;
using Cluster.Actors.Dispatch;
using Cluster.Actors.PubSub;

namespace Cluster.Node.Resp;

/// <summary>The output to a client. Large replies are written in slices, so the transport never holds a full second copy.</summary>
internal sealed class ReplySink(PipeWriter output, RespMetrics metrics)
{
    public const int SliceBytes = 256 << 10;

    private readonly IBatchedOutput? _batched = output as IBatchedOutput;
    private volatile bool _isClosed;
    private volatile bool _isFlushing;
    private int _flushes;
    private long _batchedBytes;

    public IBufferWriter<byte> Buffer => output;

    public bool IsFull => output.UnflushedBytes >= SliceBytes;

    /// <summary>The client will not read any more.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>The writer waits for the client to read.</summary>
    public bool IsFlushing => _isFlushing;

    /// <summary>Replies wait for those of other clients. Any thread.</summary>
    public bool IsInBatch => Volatile.Read(ref _batchedBytes) > 0;

    public int Flushes => Volatile.Read(ref _flushes);

    /// <summary>The buffered replies may leave only when the other nodes have what this broker sent them.</summary>
    public Broker? Unconfirmed { get; set; }

    public Task ConfirmAsync()
    {
        var confirmed = Unconfirmed!.ConfirmAsync();
        Unconfirmed = null;
        return confirmed;
    }

    /// <summary>Any thread.</summary>
    public void Close()
    {
        _isClosed = true;
        output.CancelPendingFlush();
    }

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        for (int at = 0; at < bytes.Length && !_isClosed; at += SliceBytes)
        {
            output.Write(bytes.Span.Slice(at, Math.Min(SliceBytes, bytes.Length - at)));
            if (IsFull) await FlushAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The first half of a flush that may share a system call with other clients. In one method, it would allocate.</summary>
    public ValueTask BeginFlushAsync()
    {
        long bytes = output.UnflushedBytes;
        if (Unconfirmed is not null || _isClosed || _batched is null || !_batched.TrySendInBatch(out var sent)) return default;
        _batchedBytes = bytes;
        return sent;
    }

    public ValueTask EndFlushAsync()
    {
        if (_batchedBytes == 0) return FlushAsync();
        metrics.Sent(_batchedBytes - output.UnflushedBytes);
        _batchedBytes = 0;
        _flushes++;
        return output.UnflushedBytes > 0 ? FlushAsync() : default;
    }

    public async ValueTask FlushAsync()
    {
        if (Unconfirmed is not null) await ConfirmAsync().ConfigureAwait(false);
        await WorkLoop.SpendAsync(output.UnflushedBytes);
        if (_isClosed) return;
        metrics.Sent(output.UnflushedBytes);
        _flushes++;
        _isFlushing = true;
        try
        {
            var result = await output.FlushAsync().ConfigureAwait(false);
            if (result.IsCompleted || result.IsCanceled) _isClosed = true;
        }
        catch (IOException)
        {
            _isClosed = true;
        }

        _isFlushing = false;
    }
}
