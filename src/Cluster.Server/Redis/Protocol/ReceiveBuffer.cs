using System.Buffers;
using Cluster.Platform.Memory;

namespace Cluster.Server.Redis.Protocol;

/// <summary>
/// A connection's unconsumed input, contiguous. It grows with the bytes received, never by a declared length. It releases its memory when
/// empty, so an idle connection holds none.
/// </summary>
internal sealed class ReceiveBuffer
{
    private const int SmallestBytes = 4096;

    private byte[] _bytes = [];
    private int _start;
    private int _end;

    public int Length => _end - _start;

    public int Capacity => _bytes.Length;

    public Span<byte> Unread => _bytes.AsSpan(_start, _end - _start);

    /// <param name="expected">The length at which the current argument is complete, if that is known.</param>
    public void Append(in ReadOnlySequence<byte> sequence, int expected = 0)
    {
        int length = checked((int)sequence.Length);
        MakeRoom(length, expected);
        sequence.CopyTo(_bytes.AsSpan(_end));
        _end += length;
    }

    public void Consume(int bytes) => _start += bytes;

    /// <summary>Called when the connection waits for more.</summary>
    public void ReleaseIfEmpty()
    {
        if (Length > 0 || _bytes.Length == 0) return;
        Release();
    }

    public void Release()
    {
        if (_bytes.Length > 0) LargeArrays.Return(_bytes);
        _bytes = [];
        _start = _end = 0;
    }

    private void MakeRoom(int bytes, int expected)
    {
        if (_bytes.Length - _end >= bytes) return;
        int length = Length;
        if (_bytes.Length - length >= bytes && length <= _bytes.Length / 2)
        {
            Unread.CopyTo(_bytes);
        }
        else
        {
            // A value just above a power of two would take twice its size.
            long wanted = expected > 1.25 * length && expected < 3L * length ? expected + expected / 64 : 2L * length;
            byte[] larger = LargeArrays.Rent((int)Math.Clamp(Math.Max(length + (long)bytes, wanted), SmallestBytes, Array.MaxLength));
            Unread.CopyTo(larger);
            if (_bytes.Length > 0) LargeArrays.Return(_bytes);
            _bytes = larger;
        }

        _start = 0;
        _end = length;
    }
}
