using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>What a connection's stream holds on the writer, and what remains when the stream is lost. Knows no network.</summary>
internal sealed class SessionState
{
    private readonly Dictionary<string, Statement> _settings = [];
    private bool _wasBegun; // by BEGIN. In a transaction that SAVEPOINT began, RELEASE may commit.
    private Counters _counters;
    private Counters _lostCounters;
    private bool _hasLostTemporary;

    /// <summary>As the application sees it: a lost transaction lasts until the application ends it.</summary>
    public bool IsInTransaction { get; private set; }

    public bool IsTransactionLost { get; private set; }

    public bool HasTemporary { get; private set; }

    /// <summary>A new stream starts with these.</summary>
    public IEnumerable<Statement> Settings => _settings.Values;

    /// <summary>Any other connection would answer a query alike.</summary>
    public bool IsPlain => !IsInTransaction && !HasTemporary && _settings.Keys.All(name => name == Statement.ForeignKeys);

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

    /// <summary>Refuses statements that would give a wrong result on a new stream.</summary>
    public void Admit(Statement[] statements)
    {
        if (IsTransactionLost)
        {
            if (statements[^1].Kind is StatementKind.Commit or StatementKind.Rollback) EndTransaction();
            throw ClusterSqliteException.NotCommitted("the transaction was rolled back by a failover, a timeout or a cancellation");
        }

        if (_hasLostTemporary)
            throw new ClusterSqliteException("The connection's temporary objects were lost. Close it and open it again.", SQLITE_IOERR);
        var lost = _lostCounters;
        foreach (var statement in statements)
        {
            if ((statement.Uses & lost) != Counters.None)
            {
                throw new ClusterSqliteException(
                    "last_insert_rowid() and changes() were lost by a failover or a timeout. Ask in the writing command.", SQLITE_IOERR);
            }

            lost &= ~statement.Sets;
        }
    }

    /// <param name="isInTransaction">What the writer says afterwards, unless it has ended the stream.</param>
    public void Ran(IEnumerable<Statement> statements, bool? isInTransaction)
    {
        foreach (var statement in statements)
        {
            _counters |= statement.Sets;
            _lostCounters &= ~statement.Sets;
            HasTemporary |= statement.CreatesTemporary;
            _wasBegun |= statement.Kind == StatementKind.Begin;
            IsInTransaction |= _wasBegun || statement.Verb == "SAVEPOINT";
            if (statement.Kind is StatementKind.Commit or StatementKind.Rollback) EndTransaction();

            // SQLite ignores that one inside a transaction.
            if (statement is { Kind: StatementKind.Setting, Pragma.Name: var name } && !(IsInTransaction && name == Statement.ForeignKeys))
                _settings[name] = statement;
        }

        if (isInTransaction == false) EndTransaction();
    }

    public void LoseStream() => (IsTransactionLost, _hasLostTemporary, _lostCounters) = (IsInTransaction, HasTemporary, _counters);

    public void EndTransaction() => IsInTransaction = IsTransactionLost = _wasBegun = false;
}
