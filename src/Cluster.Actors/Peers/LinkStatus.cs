using System.Collections.Concurrent;
using Cluster.Actors.Peers.Requests;

namespace Cluster.Actors.Peers;

/// <summary>
/// Statistics of the links to one node over the life of the process. The link writes them, and any thread reads. Each value is atomic.
/// </summary>
internal sealed class LinkStatus(Guid node)
{
    private long _framesSent;
    private long _bytesSent;
    private long _framesReceived;
    private long _bytesReceived;
    private long _heardAt;
    private long _skew;
    private long _opened;
    private long _lost;
    private long _closedDropped;
    private volatile LinkPort? _port;
    private volatile bool _connected;

    public Guid Node { get; } = node;

    internal PeerRequests Requests { get; init; } = new(static _ => false);

    public bool Connected { get => _connected; internal set => _connected = value; }

    /// <summary>The peer's process. 0 once its connection has closed, which reveals a dead node long before the link times out.</summary>
    internal long Process { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public long FramesSent => Interlocked.Read(ref _framesSent);

    public long BytesSent => Interlocked.Read(ref _bytesSent);

    public long FramesReceived => Interlocked.Read(ref _framesReceived);

    public long BytesReceived => Interlocked.Read(ref _bytesReceived);

    public long Opened => Interlocked.Read(ref _opened);

    public long Lost => Interlocked.Read(ref _lost);

    /// <summary>Messages that found the queue full or the link closed.</summary>
    public long Dropped => Interlocked.Read(ref _closedDropped) + (_port?.Dropped ?? 0);

    public long WaitingBytes => _port?.WaitingBytes ?? 0;

    /// <summary>Monotonic µs of the newest frame; 0: none.</summary>
    public long HeardAt => Interlocked.Read(ref _heardAt);

    /// <summary>The peer's wall clock minus the local one, beyond what network delay explains.</summary>
    public long SkewMicros
    {
        get => Interlocked.Read(ref _skew);
        internal set => Interlocked.Exchange(ref _skew, value);
    }

    internal void Attach(LinkPort? port)
    {
        if (_port is { } old) Interlocked.Add(ref _closedDropped, old.Dropped);
        _port = port;
    }

    internal void NoteOpened()
    {
        Interlocked.Increment(ref _opened);
        _connected = true;
    }

    internal void NoteLost()
    {
        Interlocked.Increment(ref _lost);
        _connected = false;
        Requests.Lost();
    }

    internal void Sent(int bytes)
    {
        Interlocked.Increment(ref _framesSent);
        Interlocked.Add(ref _bytesSent, bytes);
    }

    internal void Received(int bytes, long now)
    {
        Interlocked.Increment(ref _framesReceived);
        Interlocked.Add(ref _bytesReceived, bytes);
        Interlocked.Exchange(ref _heardAt, now);
    }
}

/// <summary>The links of a node. Lives as long as the process; any thread.</summary>
internal sealed class LinkDirectory
{
    private readonly ConcurrentDictionary<Guid, LinkStatus> _links = new();

    public ICollection<LinkStatus> All => _links.Values;

    /// <summary>Takes over the streams that peers open. It must not block, and returns false to refuse one.</summary>
    internal Func<RequestStream, bool>? Accept { get; set; }

    /// <summary>Null for a node to which this one has never tried to link.</summary>
    internal PeerRequests? RequestsTo(Guid node) => _links.GetValueOrDefault(node)?.Requests;

    internal bool IsLinked(Guid node) => _links.GetValueOrDefault(node) is { Connected: true };

    internal LinkStatus Of(Guid node) =>
        _links.GetOrAdd(node, _ => new LinkStatus(node) { Requests = new(stream => Accept?.Invoke(stream) == true) });
}
