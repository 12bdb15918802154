using System.Buffers;
using System.Buffers.Binary;

namespace Cluster.Actors.Remoting;

/// <summary>
/// Sends frames in order, from any thread, and never blocks. The caller's thread sends if the socket has room.
/// Frames that are queued during a send share the next one.
/// </summary>
/// <param name="ended">Called once: with the error, or with null when all was sent after <see cref="Complete"/>.</param>
internal sealed class FrameWriter(Stream stream, Action<Exception?> ended)
{
    /// <summary>Several times the window of a peer link. A peer that lets more pile up loses the connection.</summary>
    private const int WaitingBytesMax = 64 << 20;

    private const int BufferBytesKept = 4 << 20;

    private readonly Lock _gate = new();
    private ArrayBufferWriter<byte> _waiting = new();
    private ArrayBufferWriter<byte> _sending = new();
    private bool _isSending;
    private bool _isComplete;

    /// <summary>False: too much waits, and the connection has to end. A frame behind the end is dropped, like one in flight.</summary>
    public bool TryWrite(ReadOnlySpan<byte> frame)
    {
        lock (_gate)
        {
            if (_isComplete) return true;
            if (_waiting.WrittenCount > WaitingBytesMax)
            {
                _isComplete = true;
                return false;
            }

            var target = _waiting.GetSpan(sizeof(int) + frame.Length);
            BinaryPrimitives.WriteInt32LittleEndian(target, frame.Length);
            frame.CopyTo(target[sizeof(int)..]);
            _waiting.Advance(sizeof(int) + frame.Length);
            if (_isSending) return true;
            _isSending = true;
        }

        _ = SendAsync();
        return true;
    }

    public void Complete()
    {
        lock (_gate)
        {
            if (_isComplete) return;
            _isComplete = true;
            if (_isSending) return;
        }

        ended(null);
    }

    private async Task SendAsync()
    {
        try
        {
            bool isComplete;
            while (TakeWaiting(out isComplete)) await stream.WriteAsync(_sending.WrittenMemory).ConfigureAwait(false);
            if (isComplete) ended(null);
        }
        catch (Exception e)
        {
            lock (_gate) _isComplete = true;
            ended(e);
        }
    }

    private bool TakeWaiting(out bool isComplete)
    {
        if (_sending.Capacity > BufferBytesKept) _sending = new();
        _sending.ResetWrittenCount();
        lock (_gate)
        {
            (_waiting, _sending) = (_sending, _waiting);
            isComplete = _isComplete;
            return _isSending = _sending.WrittenCount > 0;
        }
    }
}
