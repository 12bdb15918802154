using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Akka.Dispatch;
using Akka.Remote.Transport;
using Cluster.Actors.Peers;
using Google.Protobuf;

namespace Cluster.Actors.Remoting;

/// <summary>
/// Cuts a connection's bytes into frames and gives them to remoting. Its buffer grows with the bytes that have come, not with
/// the length that a frame claims.
/// </summary>
internal sealed class FrameReader
{
    private const int BufferBytesMin = 16 << 10;
    private const int BufferBytesKept = 256 << 10;

    /// <summary>Then reading queues up behind the actors that it has fed, so that their mailboxes stay short.</summary>
    private const int FramesPerTurn = 16;

    private readonly Stream _stream;
    private readonly BufferBudget _budget;
    private readonly MembershipGuard _membership;
    private readonly FrameTickets? _tickets;
    private readonly IHandleEventListener _listener;
    private readonly MessageDispatcher _dispatcher;
    private readonly Action<Exception?> _ended;
    private readonly Action _run;
    private ConfiguredValueTaskAwaitable<int>.ConfiguredValueTaskAwaiter _read;
    private bool _isReading;
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(BufferBytesMin);
    private int _capacity = BufferBytesMin;
    private int _start;
    private int _end;

    /// <param name="ended">Called once, after the last frame. Null: the peer has closed the connection.</param>
    public FrameReader(
        Stream stream, BufferBudget budget, MembershipGuard membership, FrameTickets? tickets, IHandleEventListener listener,
        MessageDispatcher dispatcher, Action<Exception?> ended)
    {
        (_stream, _budget, _membership, _listener, _dispatcher, _ended) = (stream, budget, membership, listener, dispatcher, ended);
        (_tickets, _run) = (tickets, Run);
    }

    public void Start() => _dispatcher.Schedule(_run);

    private void Run()
    {
        try
        {
            if (!ReadAvailable()) End(null);
        }
        catch (Exception e)
        {
            End(e);
        }
    }

    /// <summary>False at the end of the stream. Otherwise another call of <see cref="Run"/> follows.</summary>
    private bool ReadAvailable()
    {
        int frames = 0;
        while (true)
        {
            if (_isReading)
            {
                _isReading = false;
                int count = _read.GetResult();
                if (count == 0) return false;
                _end += count;
            }

            while (TryDeliver())
            {
                if (++frames < FramesPerTurn) continue;
                _dispatcher.Schedule(_run);
                return true;
            }

            MakeRoom();
            _isReading = true;
            _read = _stream.ReadAsync(_buffer.AsMemory(_end.._capacity)).ConfigureAwait(false).GetAwaiter();
            if (_read.IsCompleted) continue;
            _read.UnsafeOnCompleted(_run);
            return true;
        }
    }

    private bool TryDeliver()
    {
        var unread = _buffer.AsSpan(_start.._end);
        if (!BinaryPrimitives.TryReadUInt32LittleEndian(unread, out uint length)) return false;
        if (length == 0 || length > _budget.FrameBytesMax)
            throw new InvalidDataException($"it sent a frame of {length} bytes; maximum-frame-size is {_budget.FrameBytesMax}");
        if (unread.Length - sizeof(int) < length) return false;
        var frame = unread.Slice(sizeof(int), (int)length);
        FrameFilter.Check(frame, _membership);
        _start += sizeof(int) + frame.Length;
        _listener.Notify(new InboundPayload(ForRemoting(frame)));
        return true;
    }

    private ByteString ForRemoting(ReadOnlySpan<byte> frame)
    {
        var splice = new PayloadSplice(frame);
        if (_tickets?.Takes(splice.Frame) != true) return ByteString.CopyFrom(frame);
        byte[] ticket = _tickets.Deposit(splice.Frame.ToArray()), bytes = new byte[splice.BytesMaxWith(ticket.Length)];
        return UnsafeByteOperations.UnsafeWrap(bytes.AsMemory(^splice.Write(ticket, bytes).Length));
    }

    private void End(Exception? cause)
    {
        _start = _end;
        Resize(0);
        _ended(cause);
    }

    /// <summary>Votes, heartbeats and small writes fit into a buffer that is kept, so they need nothing of the budget.</summary>
    private void Resize(int capacity)
    {
        _budget.Take(Math.Max(capacity, BufferBytesKept) - Math.Max(_capacity, BufferBytesKept));
        byte[] old = _buffer;
        MoveUnreadTo(ArrayPool<byte>.Shared.Rent(capacity));
        _capacity = capacity;
        ArrayPool<byte>.Shared.Return(old);
    }

    private void MakeRoom()
    {
        if (_end - _start == _capacity) Resize((int)Math.Min(2L * _capacity, _budget.FrameBytesMax + sizeof(int)));
        else if (_start == _end && _capacity > BufferBytesKept) Resize(BufferBytesKept);
        else if (_start > 0) MoveUnreadTo(_buffer);
    }

    private void MoveUnreadTo(byte[] buffer)
    {
        _buffer.AsSpan(_start.._end).CopyTo(buffer);
        (_buffer, _start, _end) = (buffer, 0, _end - _start);
    }
}
