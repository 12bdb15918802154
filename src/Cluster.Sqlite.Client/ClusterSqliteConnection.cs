using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>
/// A connection to a SQLite database in a cluster, such as <c>Hosts=db1,db2,db3;Database=app</c>.
/// Opening it contacts no node, and it outlives failovers. Its pragmas, counters and temporary tables last until it is disposed.
/// Its counters and pragmas then go to a later connection, as in a file's pool, except those that switch off integrity checks.
/// One thread uses it at a time.
/// </summary>
public sealed class ClusterSqliteConnection : DbConnection
{
    private const string NoAmbientTransaction =
        "A connection cannot join a transaction of System.Transactions, such as a TransactionScope. Use BeginTransaction.";

    private string _connectionString = "";
    private DatabaseAccess? _database;
    private Session? _session;
    private int? _defaultTimeout;
    private bool _isOpen;

    public ClusterSqliteConnection()
    {
    }

    public ClusterSqliteConnection(string? connectionString) => ConnectionString = connectionString;

    [AllowNull]
    public override string ConnectionString
    {
        get => _connectionString;
        set
        {
            if (_isOpen) throw new InvalidOperationException("Close the connection before changing its connection string.");
            if (value != _connectionString) EndSession();
            _database = string.IsNullOrEmpty(value) ? null : DatabaseAccess.Of(value);
            _connectionString = value ?? "";
        }
    }

    /// <summary>In seconds, for commands and for the steps of a transaction. 0 is no limit.</summary>
    public int DefaultTimeout
    {
        get => _defaultTimeout ?? _database?.Settings.TimeoutSeconds ?? ConnectionSettings.DefaultTimeoutSeconds;
        set => _defaultTimeout = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value));
    }

    public override string Database => _database?.Settings.Database ?? "";

    public override string DataSource =>
        _database?.Settings.Folder ?? string.Join(',', _database?.Settings.Nodes.Select(node => node.Authority) ?? []);

    /// <summary>Asks the cluster for the version of its SQLite.</summary>
    public override string ServerVersion => (string)Ask("SELECT sqlite_version() FROM pragma_user_version").First()[0];

    public override ConnectionState State => _isOpen ? ConnectionState.Open : ConnectionState.Closed;

    public override bool CanCreateBatch => true;

    internal DatabaseAccess Access => _database ?? throw new InvalidOperationException("The connection has no connection string.");

    internal Session Session => _isOpen ? _session! : throw new InvalidOperationException("The connection is not open.");

    internal ClusterSqliteTransaction? Transaction { get; set; }

    /// <summary>Also in one that was begun with SQL.</summary>
    internal bool IsInTransaction => Transaction is not null || _session is { IsInTransaction: true };

    internal bool HasTemporary => _session is { HasTemporary: true };

    protected override DbProviderFactory DbProviderFactory => ClusterSqliteFactory.Instance;

    /// <exception cref="InvalidOperationException">It is called in a TransactionScope, without Enlist=false.</exception>
    public override void Open()
    {
        if (_isOpen) return;
        if (Access.Settings.Enlist && System.Transactions.Transaction.Current is not null)
        {
            throw new InvalidOperationException(
                $"{NoAmbientTransaction} To run outside the scope, use TransactionScopeOption.Suppress, or add Enlist=false to the "
                + "connection string.");
        }

        (_session ??= Access.TakeSession()).Open();
        _isOpen = true;
        OnStateChange(new(ConnectionState.Closed, ConnectionState.Open));
    }

    /// <summary>Rolls back the transaction of BeginTransaction. As on a file, one that was begun with SQL stays open.</summary>
    public override void Close()
    {
        if (!_isOpen) return;
        try
        {
            _session?.EndReaders();
            Transaction?.Dispose();
        }
        finally
        {
            (_isOpen, Transaction) = (false, null);
            _session?.Close();
            OnStateChange(new(ConnectionState.Open, ConnectionState.Closed));
        }
    }

    public override async Task CloseAsync()
    {
        _session?.EndReaders();
        if (Transaction is { } open) await open.DisposeAsync().ConfigureAwait(false);
        Close();
    }

    public override DataTable GetSchema() => GetSchema(DbMetaDataCollectionNames.MetaDataCollections);

    public override DataTable GetSchema(string collectionName) => GetSchema(collectionName, []);

    /// <summary>The collections of Microsoft.Data.Sqlite, none of which depends on the database.</summary>
    public override DataTable GetSchema(string collectionName, string?[] restrictionValues)
    {
        using var file = new SqliteConnection();
        return file.GetSchema(collectionName, restrictionValues);
    }

    /// <exception cref="NotSupportedException">Always, unless the transaction is null.</exception>
    public override void EnlistTransaction(System.Transactions.Transaction? transaction)
    {
        if (transaction is not null) throw new NotSupportedException(NoAmbientTransaction);
    }

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException("Use a connection for each database.");

    public new ClusterSqliteCommand CreateCommand() => new(null, this, Transaction);

    /// <param name="deferred">Takes the write lock only at the first write, which fails if another has committed since a read.</param>
    public DbTransaction BeginTransaction(bool deferred) =>
        BeginAsync(IsolationLevel.Unspecified, deferred, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc cref="BeginTransaction(bool)"/>
    public ValueTask<DbTransaction> BeginTransactionAsync(bool deferred, CancellationToken cancellationToken = default) =>
        new(BeginAsync(IsolationLevel.Unspecified, deferred, isAsync: true, cancellationToken));

    /// <inheritdoc cref="Session.BeginsLater"/>
    internal DbTransaction BeginWithNextCommand()
    {
        Session.BeginsLater = true;
        return Transaction = new(this);
    }

    internal Task<List<StatementResult>> RunAsync(string sql, bool isAsync, CancellationToken cancellation = default) =>
        Session.ExecuteAsync(SqlText.Split(sql), new(isAsync, Session.Timeout(DefaultTimeout), cancellation));

    internal IEnumerable<object[]> Ask(string sql) => Session
        .ExecuteAsync(SqlText.Split(sql), new(isAsync: false, Session.Timeout(DefaultTimeout)) { IsAside = true })
        .GetAwaiter().GetResult()[0].Rows;

    /// <inheritdoc cref="Session.PassOn"/>
    internal void PassSessionOn() => _session?.PassOn();

    /// <summary>Rolls an open transaction back, without waiting.</summary>
    internal void EndSession()
    {
        _session?.EndReaders();
        _session?.Dispose();
        (_session, Transaction) = (null, null);
    }

    protected override DbCommand CreateDbCommand() => CreateCommand();

    protected override DbBatch CreateDbBatch() => new ClusterSqliteBatch(this, Transaction);

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        BeginAsync(isolationLevel, deferred: false, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    protected override ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken) =>
        new(BeginAsync(isolationLevel, deferred: false, isAsync: true, cancellationToken));

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            EndSession();
            Close();
        }

        base.Dispose(disposing);
    }

    private async Task<DbTransaction> BeginAsync(IsolationLevel level, bool deferred, bool isAsync, CancellationToken cancellation)
    {
        if (level is IsolationLevel.Chaos or IsolationLevel.Snapshot) throw new ArgumentException($"SQLite lacks the level {level}.");
        if (Transaction is not null) throw new InvalidOperationException("The connection has a transaction already. Use a savepoint.");
        deferred |= level == IsolationLevel.ReadUncommitted;
        await RunAsync(deferred ? "BEGIN" : "BEGIN IMMEDIATE", isAsync, cancellation).ConfigureAwait(false);
        return Transaction = new(this);
    }
}
