using System.Buffers;
using System.IO.Pipelines;
using Cluster.Platform.Memory;
using Cluster.Shards.PubSub;
using Cluster.Shards.Threads;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>The output to a client. Large replies are written in slices, so the transport never holds a full second copy.</summary>
internal sealed class ReplySink(PipeWriter output, RespMetrics metrics)
{
    public static int SliceBytes => MemoryBudget.Scale(256 << 10);

    private volatile bool _isClosed;
    private volatile bool _isFlushing;
    private int _flushes;

    public IBufferWriter<byte> Buffer => output;

    public bool IsFull => output.UnflushedBytes >= SliceBytes;

    /// <summary>The client will not read any more.</summary>
    public bool IsClosed => _isClosed;

    /// <summary>The writer waits for the client to read.</summary>
    public bool IsFlushing => _isFlushing;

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
