namespace Cluster.Simulation.Clients;

internal enum OperationKind : byte
{
    Get,
    Set,
    Delete,
    SetIfAbsent,

    /// <summary>A transaction that sets a key, under a WATCH taken with an earlier read.</summary>
    CompareAndSet,
    Increment,
    Append,

    /// <summary>Adds an element to a collection.</summary>
    Push,

    /// <summary>Takes the first element of a collection.</summary>
    Pop,

    /// <summary>A compare-and-delete by the leader, or its removal of a field. No client issues it.</summary>
    Expire,
}

internal enum Outcome : byte
{
    /// <summary>It may take effect at any time after its call, or never.</summary>
    Unknown,
    Ok,

    /// <summary>It definitely has no effect.</summary>
    Rejected,
}

/// <summary>One command of a client. Written values are unique within a run. <see cref="ValueModel"/> defines the results.</summary>
internal sealed class Operation(long id, OperationKind kind, HistoryKey history, long value, long invokedAt)
{
    public long Id => id;

    public OperationKind Kind => kind;

    public HistoryKey History => history;

    public int Key => history.Key;

    public long Value => value;

    public long InvokedAt => invokedAt;

    /// <summary>The value that CompareAndSet and Expire require.</summary>
    public long Expected { get; set; }

    /// <summary>The time to live of the written value, µs. 0: none.</summary>
    public long LivesFor { get; set; }

    public int ValueBytes { get; set; }

    /// <summary>A Get is preceded by a WATCH and receives its token here. A CompareAndSet sends the token.</summary>
    public WatchToken? Watch { get; set; }

    /// <summary>Successful operations of one connection take effect in the order of their calls. 0: no such order.</summary>
    public long Connection { get; set; }

    /// <summary>When a record with its value was first committed. Known only for registers.</summary>
    public long? CommittedAt { get; set; }

    /// <summary>The maximum unless the outcome is Ok.</summary>
    public long ReturnedAt { get; private set; } = long.MaxValue;

    public Outcome Outcome { get; private set; }

    public long Result { get; private set; }

    public void Complete(Outcome outcome, long result, long now)
    {
        (Outcome, Result) = (outcome, result);
        if (outcome == Outcome.Ok)
            ReturnedAt = now;
        if (outcome != Outcome.Unknown)
            history.Open--;
    }

    public override string ToString()
    {
        string condition = kind is OperationKind.CompareAndSet or OperationKind.Expire ? $" if {Expected}" : "";
        string reply = Outcome == Outcome.Ok ? $"{Result} at {ReturnedAt / 1e6:F6}" : $"{Outcome}";
        return $"#{id} {invokedAt / 1e6:F6} c{Connection} {kind} k{Key}{condition} -> {reply}";
    }
}
