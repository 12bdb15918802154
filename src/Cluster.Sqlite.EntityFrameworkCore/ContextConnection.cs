using System.Data;
using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Cluster.Sqlite.EntityFrameworkCore;

internal sealed class ContextConnection(RelationalConnectionDependencies dependencies, RelationalCommandBuilderDependencies commands)
    : RelationalConnection(dependencies)
{
    private IRelationalCommand? _spare;
    private ClusterSqliteConnection? _own;

    public ClusterSqliteConnection Client => (ClusterSqliteConnection)DbConnection;

    public bool HasInterceptors => Dependencies.ConnectionLogger.Interceptors?.Aggregate<IDbCommandInterceptor>() is not null;

    public bool IsSaving { get; set; }

    public override string? ConnectionString
    {
        get => base.ConnectionString;
        set => base.ConnectionString = value is not null && OfClient is { } database ? database.Translate(value) : value;
    }

    /// <summary>How often the context has taken changes for saved while their transaction was still open.</summary>
    public int AcceptedSaves { get; private set; }

    /// <summary>With Enlist=false EF Core must see no scope, because a save in one gets no transaction of its own.</summary>
    public override System.Transactions.Transaction? CurrentAmbientTransaction =>
        base.CurrentAmbientTransaction is { } scope && Client.Access.Settings.Enlist ? scope : null;

    /// <summary>EF Core then enlists the connection, which refuses. Otherwise it would only warn, which can be turned off.</summary>
    protected override bool SupportsAmbientTransactions => true;

    private ClientDatabase? OfClient => Dependencies.ContextOptions.FindExtension<ClientDatabase>();

    /// <summary>An interceptor may rely on the write lock once it has seen the transaction start.</summary>
    private bool MayBeginLater => IsSaving && !Client.IsInTransaction && !HasInterceptors
        && Dependencies.ConnectionLogger.Interceptors?.Aggregate<IDbTransactionInterceptor>() is null;

    public static ContextConnection Of(DbContext context) => (ContextConnection)context.GetService<IRelationalConnection>();

    public Call StartCall(bool isAsync, CancellationToken cancellation = default) =>
        new(isAsync, CommandTimeout ?? Client.DefaultTimeout, cancellation);

    /// <summary>Call before each save, because EF Core's pool removes the handlers of a context.</summary>
    public void CountAcceptedSaves()
    {
        if (!Client.IsInTransaction) return;
        Context.SavedChanges -= OnSaved;
        Context.SavedChanges += OnSaved;
    }

    public override IRelationalCommand RentCommand() => Interlocked.Exchange(ref _spare, null) ?? new QueryCommand(commands);

    public override void ReturnCommand(IRelationalCommand command) => _spare ??= command as QueryCommand;

    public QueryCommand NewCommand(IRelationalCommandTemplate template, SplitQuery? split)
    {
        var command = new QueryCommand(commands);
        command.PopulateFrom(template);
        command.Split = split;
        return command;
    }

    public async Task<IDbContextTransaction> BeginAsync(Call call) =>
        call.IsAsync ? await BeginTransactionAsync(call.Cancellation).ConfigureAwait(false) : BeginTransaction();

    public async Task CommitAsync(Call call)
    {
        using var transaction = CurrentTransaction!;
        if (call.IsAsync) await transaction.CommitAsync(call.Cancellation).ConfigureAwait(false);
        else transaction.Commit();
    }

    /// <summary>The rows of one statement.</summary>
    public async Task<List<object[]>> RunAsync(string sql, Call call)
    {
        Open();
        try
        {
            return [.. (await Client.Session.ExecuteAsync(SqlText.Split(sql), call).ConfigureAwait(false))[0].Rows];
        }
        finally
        {
            Close();
        }
    }

    protected override DbConnection CreateDbConnection()
    {
        if (ConnectionString is null && OfClient?.Lack is { } lack) throw new InvalidOperationException(lack);
        var connection = new ClusterSqliteConnection(ConnectionString);
        if (CommandTimeout is { } seconds) connection.DefaultTimeout = seconds;
        return _own = connection;
    }

    protected override DbTransaction ConnectionBeginTransaction(IsolationLevel isolationLevel) =>
        MayBeginLater ? Client.BeginWithNextCommand() : base.ConnectionBeginTransaction(isolationLevel);

    protected override ValueTask<DbTransaction> ConnectionBeginTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken = default) =>
        MayBeginLater ? new(Client.BeginWithNextCommand()) : base.ConnectionBeginTransactionAsync(isolationLevel, cancellationToken);

    /// <summary>A context that returns to its pool keeps its session, as on a file.</summary>
    protected override void ResetState(bool disposeDbConnection)
    {
        base.ResetState(disposeDbConnection);
        PassOwnSessionOn();
    }

    /// <inheritdoc cref="ResetState"/>
    protected override async ValueTask ResetStateAsync(bool disposeDbConnection)
    {
        await base.ResetStateAsync(disposeDbConnection).ConfigureAwait(false);
        PassOwnSessionOn();
    }

    private void OnSaved(object? sender, SavedChangesEventArgs saved)
    {
        if (saved is { AcceptAllChangesOnSuccess: true, EntitiesSavedCount: > 0 } && Client.IsInTransaction) AcceptedSaves++;
    }

    private void PassOwnSessionOn()
    {
        if (_own is not { State: ConnectionState.Closed }) return;
        if (!_own.IsInTransaction)
        {
            _own.PassSessionOn();
            return;
        }

        // A transaction that was left open must not keep the write lock.
        if (_own.HasTemporary) Warnings.DroppedSession(Dependencies.ConnectionLogger);
        _own.EndSession();
    }
}
