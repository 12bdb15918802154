using System.Collections.Concurrent;
using Cluster.Platform.Memory;

namespace Cluster.Commands.Scripting;

internal enum ScriptKind
{
    None,
    Script,
    Function,
}

/// <summary>A line that a script has written with redis.log.</summary>
internal readonly record struct ScriptLogLine(bool IsWarning, string Text);

/// <summary>
/// What one replica keeps for scripts between commands. Its actor and its worker share it, so a script that moves to the worker is not
/// compiled again. A worker that the shard has given up may still hold the engine; the actor then gets a new one.
/// </summary>
internal sealed class ScriptHost
{
    /// <summary>Further lines are dropped until the shard has taken these.</summary>
    public const int LogLinesMax = 64;

    /// <summary>An idle engine that holds more, after a collection of its garbage, is dropped.</summary>
    private static long IdleBytesMax => MemoryBudget.Scale(64 << 20);

    private static long GarbageBytesMax => MemoryBudget.Scale(16 << 20);

    private readonly ConcurrentQueue<ScriptLogLine> _log = [];
    private ScriptEngine? _idle;
    private long _bytesAfterCollection;

    /// <summary>A request to kill has stopped a script of this kind, and has not been answered yet. For the actor only.</summary>
    public ScriptKind Killed { get; set; }

    public bool HasLogLines => !_log.IsEmpty;

    public bool TryTakeLogLine(out ScriptLogLine line) => _log.TryDequeue(out line);

    /// <summary>The caller has the engine to itself until it disposes of the lease.</summary>
    internal Lease Rent(Keyspace keys)
    {
        var engine = Interlocked.Exchange(ref _idle, null) ?? NewEngine();
        engine.BeginRun(keys);
        return new Lease(this, engine);
    }

    /// <summary>For a run that has come to its end. An interrupted one would write its lines twice.</summary>
    internal void Log(List<ScriptLogLine> lines)
    {
        foreach (var line in lines)
            if (_log.Count < LogLinesMax) _log.Enqueue(line);
    }

    private static ScriptEngine NewEngine()
    {
        try
        {
            return new ScriptEngine();
        }
        catch (DllNotFoundException)
        {
            throw new CommandLimitException("ERR scripts are not available: the shard's leader cannot load the library lua54");
        }
    }

    private void Return(ScriptEngine engine)
    {
        engine.EndRun();

        // Lua collects only while it allocates, so the garbage of one large run could stay for a long time.
        if (engine.MemoryBytes > 2 * _bytesAfterCollection + GarbageBytesMax || engine.MemoryBytes > IdleBytesMax)
        {
            engine.CollectGarbage();
            _bytesAfterCollection = engine.MemoryBytes;
        }

        if (engine.MemoryBytes > IdleBytesMax || Interlocked.CompareExchange(ref _idle, engine, null) is not null) engine.Dispose();
    }

    internal readonly struct Lease(ScriptHost host, ScriptEngine engine) : IDisposable
    {
        public ScriptEngine Engine => engine;

        public void Dispose() => host.Return(engine);
    }
}
