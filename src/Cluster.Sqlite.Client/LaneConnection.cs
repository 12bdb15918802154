namespace Cluster.Sqlite.Client;

/// <summary>The connections of a lane, which no other request can take, and its way to the writer.</summary>
internal sealed class LaneConnection(Func<BlockingHandler> createHandler)
{
    /// <summary>Less than the time for which the handler keeps an idle connection.</summary>
    private const int WarmMillis = 10_000;

    private long _warmUntil;
    private Uri? _warmNode;

    public HttpClient Http { get; } = new(createHandler()) { Timeout = Timeout.InfiniteTimeSpan };

    /// <summary>It is chosen once for a transaction, so that no connection is opened under the write lock.</summary>
    public WriterShortcut.Route? Shortcut { get; set; }

    /// <summary>Call after a reply that took no shortcut.</summary>
    public void MarkWarm(Uri node)
    {
        _warmNode = node;
        _warmUntil = Environment.TickCount64 + WarmMillis;
    }

    /// <summary>Whether it has an open connection to that node.</summary>
    public bool IsWarm(Uri node) => node == _warmNode && Environment.TickCount64 < _warmUntil;
}
