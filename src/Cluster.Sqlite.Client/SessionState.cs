using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>What a connection's stream holds on the writer, and what remains when the stream is lost. Knows no network.</summary>
internal sealed class SessionState
{
    private readonly Dictionary<string, Statement> _settings = [];
    private readonly TemporaryObjects _temporary = new();
    private TemporaryRules _rules = new();
    private bool _isPassedOn;
    private bool _wasBegun; // by BEGIN. In a transaction that SAVEPOINT began, RELEASE may commit.
    private Counters _counters;
    private Counters _lostCounters;
    private bool _hasLostTemporary;

    /// <summary>The present user has created none of the temporary objects, and may not even know of them.</summary>
    private bool _isTemporaryInherited;
    private bool _wasLossReported;
    private bool _wasClosedAfterLoss;

    /// <summary>As the application sees it: a lost transaction lasts until the application ends it.</summary>
    public bool IsInTransaction { get; private set; }

    public bool IsTransactionLost { get; private set; }

    public bool HasTemporary { get; set; }

    /// <summary>A new stream starts with these.</summary>
    public IEnumerable<Statement> Settings => _settings.Values;

    public int BusySeconds =>
        int.TryParse(_settings.GetValueOrDefault("BUSY_TIMEOUT")?.Pragma?.Value, out int millis) ? (int)Math.Ceiling(millis / 1000.0) : 0;

    /// <summary>Any other connection would answer a query alike.</summary>
    public bool IsPlain => !IsInTransaction && !HasTemporary && !Settings.Any(setting => setting.ChangesQueries);

    /// <summary>Errs towards true.</summary>
    public bool MayCommit(IEnumerable<Statement> statements)
    {
        bool isOpen = IsInTransaction;
        foreach (var kind in statements.Select(statement => statement.Kind))
        {
            if (kind == StatementKind.Commit || (kind == StatementKind.Release && !_wasBegun) || (kind == StatementKind.Write && !isOpen))
                return true;
            if (kind is StatementKind.Begin or StatementKind.Rollback) isOpen = kind == StatementKind.Begin;
        }

        return false;
    }

    /// <summary>Whether a transaction may be open while the statements run.</summary>
    public bool HasTransactionDuring(Statement[] statements) =>
        IsInTransaction || Array.Exists(statements, statement => statement.Verb is "BEGIN" or "SAVEPOINT");

    public bool HasSet(string pragma) => _settings.ContainsKey(pragma);

    /// <summary>Refuses statements that would give a wrong result on a new stream.</summary>
    public void Admit(Statement[] statements)
    {
        if (_wasClosedAfterLoss && statements[0].Kind == StatementKind.Begin) EndTransaction();
        if (IsTransactionLost)
        {
            if (statements[^1].Kind is StatementKind.Commit or StatementKind.Rollback) EndTransaction();
            throw ClusterSqliteException.NotCommitted("the transaction was rolled back by a failover, a timeout or a cancellation");
        }

        if (_hasLostTemporary && _isTemporaryInherited) GoOnWithoutTemporary();
        if (_isPassedOn && _rules.LackingFor(statements) is { } rule)
        {
            throw Loss($"A failover, timeout or cancellation has ended the temporary objects of this pooled context. Create the "
                + $"{rule.Kind} {rule.Name} with IF NOT EXISTS whenever the connection opens, or drop it with IF EXISTS.");
        }

        if (_hasLostTemporary || _temporary.LacksOneFor(statements))
            throw Loss("A failover, timeout or cancellation has ended the connection's temporary objects or data_version. Reopen it.");
        var lost = _lostCounters;
        foreach (var statement in statements)
        {
            if ((statement.Uses & lost) != Counters.None)
                throw Loss("last_insert_rowid() and the counts of changes were lost with their stream. Ask in the writing command.");
            lost &= ~statement.Sets;
        }
    }

    /// <param name="isInTransaction">What the writer says afterwards, unless it has ended the stream.</param>
    public void Ran(IEnumerable<Statement> statements, bool? isInTransaction)
    {
        bool mayHaveCommitted = false;
        foreach (var statement in statements)
        {
            if (statement.Sets != Counters.None) _counters |= statement.Sets | Counters.Total;
            _lostCounters &= ~statement.Sets;
            if (statement.CreatesTemporary) (HasTemporary, _isTemporaryInherited) = (true, false);
            _temporary.Ran(statement);
            _rules.Ran(statement);
            mayHaveCommitted = statement.Kind == StatementKind.Release && !_wasBegun;
            _wasBegun |= statement.Kind == StatementKind.Begin;
            IsInTransaction |= _wasBegun || statement.Verb == "SAVEPOINT";
            if (statement.Kind is StatementKind.Commit or StatementKind.Rollback) EndTransaction();
            if (!IsInTransaction) _rules.EndTransaction(isCommitted: statement.Kind != StatementKind.Rollback);

            // SQLite ignores that one inside a transaction.
            if (statement is { Kind: StatementKind.Setting, Pragma.Name: var name } && !(IsInTransaction && name == Statement.ForeignKeys))
                _settings[name] = statement;
        }

        if (isInTransaction != false) return;
        EndTransaction();
        _rules.EndTransaction(mayHaveCommitted);
    }

    public void LoseStream()
    {
        (IsTransactionLost, _hasLostTemporary, _lostCounters) = (IsInTransaction, HasTemporary, _counters);
        _rules.LoseStream();
    }

    /// <summary>From now on, a loss of the temporary objects fails only a command that may need one of them.</summary>
    public void PassOn() => _isTemporaryInherited = _isPassedOn = true;

    /// <summary>The next connection that gets this session expects no temporary objects.</summary>
    public void EndUse()
    {
        EndTransaction();
        AcceptLoss();
        _rules = new();
        _isPassedOn = false;
    }

    public void EndTransaction() => IsInTransaction = IsTransactionLost = _wasBegun = _wasClosedAfterLoss = false;

    /// <summary>Closing is how the application accepts a loss. EF Core closes after each call, so it must have been told first.</summary>
    public void Close()
    {
        _wasClosedAfterLoss = IsTransactionLost;
        if (_wasLossReported) AcceptLoss();
    }

    private void AcceptLoss()
    {
        if (_hasLostTemporary) GoOnWithoutTemporary();
        _temporary.ForgetLost();
        (_lostCounters, _wasLossReported) = (_lostCounters & ~Counters.Total, false);
    }

    private void GoOnWithoutTemporary()
    {
        _temporary.Lose();
        HasTemporary = _hasLostTemporary = false;
    }

    private ClusterSqliteException Loss(string message)
    {
        _wasLossReported = true;
        return new(message, SQLITE_IOERR);
    }
}
