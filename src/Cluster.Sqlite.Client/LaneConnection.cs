using System.Net.Sockets;

namespace Cluster.Sqlite.Client;

/// <summary>
/// An HTTP client whose blocking requests need the runtime's pool only to begin a connection. With an ordinary socket they need it for
/// replies too: the handler reads ahead asynchronously, and after any asynchronous call the socket's events may go through the pool.
/// </summary>
internal sealed class LaneConnection
{
    /// <summary>Less than the time for which the handler keeps an idle connection.</summary>
    private const int WarmMillis = 10_000;

    private volatile TaskCompletionSource _lent = new();
    private long _warmUntil;
    private Uri? _warmNode;

    public LaneConnection(Func<SocketsHttpHandler> createHandler)
    {
        var handler = createHandler();
        handler.ConnectCallback = ConnectAsync;
        Http = new(handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    public HttpClient Http { get; }

    /// <summary>It is chosen once for a transaction, so that no connection is opened under the write lock.</summary>
    public WriterShortcut.Route? Shortcut { get; private set; }

    public void Lend(WriterShortcut.Route? shortcut)
    {
        Shortcut = shortcut;
        _lent.SetResult();
    }

    /// <summary>Call after a reply that took no shortcut.</summary>
    public void MarkWarm(Uri node)
    {
        _warmNode = node;
        _warmUntil = Environment.TickCount64 + WarmMillis;
    }

    /// <summary>Whether it has an open connection to that node.</summary>
    public bool IsWarm(Uri node) => node == _warmNode && Environment.TickCount64 < _warmUntil;

    /// <summary>A read ahead then waits without a thread, until the next transaction.</summary>
    public void Rest() => _lent = new();

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        await OwnThreads.Enter();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            using (cancellation.Register(socket.Dispose)) socket.Connect(context.DnsEndPoint);
            socket.NoDelay = true;
            return new BlockingStream(socket, this);
        }
        catch
        {
            socket.Dispose();
            cancellation.ThrowIfCancellationRequested();
            throw;
        }
    }

    private sealed class BlockingStream(Socket socket, LaneConnection lane) : NetworkStream(socket, ownsSocket: true)
    {
        private const int SenderMillisMax = 1000;

        private Thread? _sender;

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            Volatile.Write(ref _sender, Thread.CurrentThread);
            base.Write(buffer);
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            // The handler takes a read that ends at once for a connection that the node has closed.
            using var closing = cancellationToken.Register(Dispose);
            if (!Socket.Poll(0, SelectMode.SelectRead))
            {
                await lane._lent.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
                await OwnThreads.Enter();
            }

            Socket.Poll(-1, SelectMode.SelectRead);
            AwaitSender();
            return buffer.IsEmpty ? 0 : Read(buffer.Span);
        }

        /// <summary>Only for the few bytes of a TLS handshake.</summary>
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            base.Write(buffer.Span);
            return default;
        }

        /// <summary>If a read ahead ends while the sender is only beginning to await it, the rest goes to the pool's queue.</summary>
        private void AwaitSender()
        {
            if (!OwnThreads.IsCurrent || Interlocked.Exchange(ref _sender, null) is not { } sender) return;
            if (sender == Thread.CurrentThread) return;
            SpinWait.SpinUntil(() => (sender.ThreadState & (ThreadState.WaitSleepJoin | ThreadState.Stopped)) != 0, SenderMillisMax);
        }
    }
}
