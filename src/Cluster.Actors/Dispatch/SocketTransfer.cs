using System.Net.Sockets;
using System.Numerics;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Work that begins with one short recv or send. A loop makes these calls for several clients at once, before it runs their work.
/// It may also leave the call out. From its posting until <paramref name="then"/> runs, the transfer belongs to the loop.
/// </summary>
public sealed class SocketTransfer(SafeSocketHandle socket, bool sends, IThreadPoolWorkItem then) : IThreadPoolWorkItem
{
    /// <summary>A connection keeps at most this much for each direction.</summary>
    public const int BytesMax = 2048;

    /// <summary>The result of a call that was left out.</summary>
    public const int NotMade = int.MinValue;

    private byte[] _bytes = [];
    private int _length;

    /// <summary>What is to be sent, or what was received.</summary>
    public ReadOnlyMemory<byte> Bytes => new(_bytes, 0, _length);

    internal SafeSocketHandle Socket => socket;

    internal bool Sends => sends;

    internal int Result { get; set; } = NotMade;

    public void Assign(ReadOnlySpan<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, BytesMax);
        if (bytes.Length > _bytes.Length) _bytes = new byte[BitOperations.RoundUpToPowerOf2((uint)bytes.Length)];
        bytes.CopyTo(_bytes);
        _length = bytes.Length;
    }

    /// <summary>A result of <see cref="SocketCalls"/>, or <see cref="NotMade"/>. It must be taken before the next posting.</summary>
    public int TakeResult()
    {
        (int result, Result) = (Result, NotMade);
        return result;
    }

    public void Execute() => then.Execute();
}
