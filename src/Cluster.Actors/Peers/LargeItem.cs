using Cluster.Replication;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers;

/// <summary>
/// An outgoing message larger than a frame. Its arguments or replies are copied part by part, so a 64 MiB copy never stalls the link. It
/// holds the message until disposed.
/// </summary>
internal sealed class LargeItem : IDisposable
{
    private readonly IShardMessage _message;
    private readonly WireWriter _head = new();

    public LargeItem(IShardMessage message)
    {
        _message = message;
        Kind = PeerItem.WriteHead(message, _head, out int tail);
        Length = _head.Length + tail;
    }

    public PeerItemKind Kind { get; }

    public int Length { get; }

    public int Sent { get; private set; }

    public bool IsSent => Sent == Length;

    /// <summary>Fills the span with the next bytes.</summary>
    public void Take(Span<byte> to)
    {
        int head = Math.Clamp(_head.Length - Sent, 0, to.Length);
        if (head > 0) _head.Written.Slice(Sent, head).CopyTo(to);
        if (head < to.Length) PeerItem.CopyTail(_message, Sent + head - _head.Length, to[head..]);
        Sent += to.Length;
    }

    public void Dispose()
    {
        _head.Dispose();
        _message.Release();
    }
}
