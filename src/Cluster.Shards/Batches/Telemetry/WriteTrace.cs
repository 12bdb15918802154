using System.Diagnostics;
using ClusterConnections;

namespace Cluster.Shards.Batches.Telemetry;

/// <summary>
/// The spans of a sampled batch on one node (docs/operations/monitoring.md). The batch is always in one step, and each step becomes a
/// child of the span "write" on the client's node. Only the batch's holder calls this.
/// Invariants:
/// I1 Nothing that a shard decides depends on a trace.
/// I2 A shard only reads the clock. Listeners get the spans in the thread pool, so an exporter cannot hold a shard up.
/// I3 No span has text of a client: no key, value or error message.
/// </summary>
internal sealed class WriteTrace
{
    public const string SourceName = "Cluster";
    public const string Queue = "queue", Forward = "forward", Execute = "execute", Held = "held", Quorum = "quorum";

    /// <summary>16 trace id, 8 span id.</summary>
    public const int ContextBytes = 24;

    /// <summary>No trace begins while this many spans wait for a starved pool.</summary>
    private const int UnreportedMax = 4096;

    private static readonly ActivitySource? Source = TelemetryListeners.Create(() => new ActivitySource(SourceName));

    /// <summary>A script may put anything into an error, even into its first word.</summary>
    private static readonly RedisCode[] Failures =
        [RedisCode.Unknown, RedisCode.TryAgain, RedisCode.ClusterDown, RedisCode.NoReplicas, RedisCode.Misconf, RedisCode.Oom];

    private static int s_unreported;

    private readonly ActivityContext _context;
    private readonly Activity? _root;
    private readonly DateTime _began;
    private readonly long _beganAt = Stopwatch.GetTimestamp();
    private string? _step = Queue;
    private DateTime _stepBegan;
    private Guid _node;

    private WriteTrace(ActivityContext context, Activity? root) =>
        (_context, _root, _began) = (context, root, _stepBegan = DateTime.UtcNow);

    public static bool IsWanted => Source?.HasListeners() == true && Volatile.Read(ref s_unreported) < UnreportedMax;

    /// <summary>Whether a forwarded batch carries the context. Only the node that began the trace sends it.</summary>
    public bool Travels { get; private init; }

    private DateTime Now => _began + Stopwatch.GetElapsedTime(_beganAt);

    /// <summary>On the client's node. Null if the listener's own sampler declines.</summary>
    public static WriteTrace? Begin(string operation, int shard, int operations, Guid node)
    {
        var ambient = Activity.Current;
        Activity.Current = null;
        var root = TelemetryListeners.Create(() => Source?.StartActivity("write", ActivityKind.Server, default(ActivityContext),
        [
            new("db.operation.name", operation), new("cluster.shard", shard), new("cluster.operations", operations), NodeTag(node),
        ]));
        if (root is { Recorded: false }) TelemetryListeners.Call(root.Stop);
        Activity.Current = ambient;
        return root is { Recorded: true } ? new WriteTrace(root.Context, root) { Travels = true, _node = node } : null;
    }

    /// <summary>On the leader, when a forwarded batch arrives.</summary>
    public static WriteTrace? Continue(ReadOnlySpan<byte> context) => IsWanted
        ? new(new(ActivityTraceId.CreateFromBytes(context[..16]), ActivitySpanId.CreateFromBytes(context[16..ContextBytes]),
            ActivityTraceFlags.Recorded, isRemote: true), root: null)
        : null;

    /// <summary>Any thread.</summary>
    public void WriteContext(Span<byte> to)
    {
        _context.TraceId.CopyTo(to[..16]);
        _context.SpanId.CopyTo(to[16..ContextBytes]);
    }

    public void Enter(string step, Guid node)
    {
        _node = node;
        Enter(step);
    }

    /// <summary>The leader's sync runs beside the steps. It outlasts the batch if the followers alone make a quorum.</summary>
    /// <returns>Ends the span.</returns>
    public Action BeginSync()
    {
        var (began, node) = (Now, _node);
        return () => Report("sync", began, Now, node);
    }

    public void End(CommandBatch batch)
    {
        Enter(step: null);
        if (_root is null) return;
        for (int i = 0; i < batch.Count; i++)
        {
            if (!batch.IsRefused(i)) continue;
            var code = RedisError.CodeOf(batch.ReplyBytes(i));
            if (Failures.Contains(code)) _root.SetStatus(ActivityStatusCode.Error).SetTag("error.type", RedisError.WordOf(code));
        }

        InPool(_root.SetEndTime(_stepBegan).Stop);
    }

    /// <summary>In the format of CLUSTER NODES.</summary>
    private static KeyValuePair<string, object?> NodeTag(Guid node) => new("cluster.node.id", $"{node:N}00000000");

    private static void InPool(Action report)
    {
        Interlocked.Increment(ref s_unreported);
        ThreadPool.UnsafeQueueUserWorkItem(static action =>
        {
            TelemetryListeners.Call(action);
            Interlocked.Decrement(ref s_unreported);
        }, report, preferLocal: false);
    }

    private void Enter(string? step)
    {
        var now = Now;
        if (_step is not null) Report(_step, _stepBegan, now, _node);
        (_step, _stepBegan) = (step, now);
    }

    private void Report(string name, DateTime from, DateTime to, Guid node) => InPool(() => Source
        ?.StartActivity(name, ActivityKind.Internal, _context, node == Guid.Empty ? [] : [NodeTag(node)], startTime: from)
        ?.SetEndTime(to).Stop());
}
