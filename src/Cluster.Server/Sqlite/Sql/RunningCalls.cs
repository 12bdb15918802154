namespace Cluster.Server.Sqlite.Sql;

/// <summary>The names of a call, which also stand for the stream that it leaves. They count only for their user.</summary>
/// <param name="Call">From the node that has sent it.</param>
/// <param name="Request">From the client.</param>
/// <param name="Client">The client's process, if the call is part of a transaction.</param>
internal readonly record struct CallNames(string User, Guid Call, Guid? Request, Guid? Client)
{
    public bool Has(string user, Guid name) => user == User && (name == Call || name == Request || name == Client);
}

/// <summary>A call from its arrival until it has parked or ended its stream.</summary>
internal sealed class RunningCall(CallNames names)
{
    public CallNames Names => names;

    /// <summary>The client has cancelled its command, and still waits for the reply.</summary>
    public CancellationTokenSource Interruption { get; } = new();

    /// <summary>Nobody will get the reply.</summary>
    public CancellationTokenSource Abandonment { get; } = new();

    /// <summary>Its client has let a transaction reach the idle limit since the call arrived.</summary>
    public bool IsOfSilentClient { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>
/// The calls that run under one lease, so that a later call can stop them. Thread-safe.
/// Invariant: once the task of <see cref="SettleAsync"/> has completed, that call does not run, even if it arrives only then.
/// </summary>
internal sealed class RunningCalls
{
    private readonly Lock _gate = new();
    private readonly HashSet<RunningCall> _running = [];
    private readonly RecentSet<Guid> _settled = new();

    /// <summary>Clients choose these, so they must not push the settled calls out.</summary>
    private readonly RecentSet<(string User, Guid? Name)> _abandoned = new();

    /// <exception cref="SqlCallException">It was given up before it arrived.</exception>
    public void RequireWanted(CallNames names)
    {
        lock (_gate)
        {
            // An abandoned client is admitted again. It may be alive, and not know that a proxy has cut its presence.
            if (_settled.Contains(names.Call) || _abandoned.Contains((names.User, names.Request)))
                throw new SqlCallException(SqlCallException.NotCommitted, "the request was given up before it reached the writer");
        }
    }

    /// <inheritdoc cref="RequireWanted"/>
    public RunningCall Enter(CallNames names)
    {
        var call = new RunningCall(names);
        lock (_gate)
        {
            RequireWanted(names);
            _running.Add(call);
        }

        return call;
    }

    public void Leave(RunningCall call)
    {
        lock (_gate) _running.Remove(call);
        call.Ended.SetResult();
    }

    /// <summary>Has no effect on a call that has ended or has not arrived yet.</summary>
    public void Interrupt(string user, Guid request)
    {
        foreach (var call in Named(user, request)) _ = call.Interruption.CancelAsync();
    }

    /// <summary>The client's waiting calls would each take the turn, and keep it for another idle limit.</summary>
    /// <param name="idle">Has left the transaction that has reached that limit.</param>
    public void NoteSilence(CallNames idle)
    {
        if (idle.Client is not { } client) return;
        foreach (var call in Named(idle.User, client)) call.IsOfSilentClient = true;
    }

    /// <summary>For a node that has lost the reply to its call.</summary>
    public Task SettleAsync(string user, Guid call)
    {
        lock (_gate) _settled.Add(call);
        return EndAsync(names => names.Has(user, call));
    }

    /// <summary>For a request whose reply its client will not get, or for all requests of a client that is gone.</summary>
    public Task AbandonAsync(string user, Guid name)
    {
        lock (_gate) _abandoned.Add((user, name));
        return EndAsync(names => names.Has(user, name));
    }

    public Task EndAsync(Func<CallNames, bool> isMeant)
    {
        var calls = Find(isMeant);
        foreach (var call in calls) _ = call.Abandonment.CancelAsync();
        return Task.WhenAll(calls.Select(static call => call.Ended.Task));
    }

    private List<RunningCall> Named(string user, Guid name) => Find(names => names.Has(user, name));

    private List<RunningCall> Find(Func<CallNames, bool> isMeant)
    {
        lock (_gate) return [.. _running.Where(call => isMeant(call.Names))];
    }
}
