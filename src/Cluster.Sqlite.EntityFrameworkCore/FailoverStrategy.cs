namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Repeats work that was not committed, for as long as a command may take. It stands aside in an open transaction.</summary>
internal class FailoverStrategy(ExecutionStrategyDependencies dependencies)
    : ExecutionStrategy(dependencies, int.MaxValue, TimeSpan.FromMilliseconds(500))
{
    private Call? _call;

    /// <summary>True would make EF Core refuse the application's own transactions, and buffer results that are in memory already.</summary>
    public override bool RetriesOnFailure => false;

    protected DbContext Context => Dependencies.CurrentContext.Context;

    protected override void OnFirstExecution()
    {
        base.OnFirstExecution();
        var connection = ContextConnection.Of(Context);
        _call = connection.Client.IsInTransaction ? null : connection.StartCall(isAsync: false);
    }

    protected sealed override bool ShouldRetryOn(Exception exception) =>
        _call is not null && exception is ClusterSqliteException error && !ContextConnection.Of(Context).Client.IsInTransaction
        && MayRepeat(error);

    protected override bool ShouldVerifySuccessOn(Exception exception) => exception is ClusterSqliteException { IsOutcomeUnknown: true };

    // Without its transaction, SaveChanges may have committed some rows before the error.
    protected virtual bool MayRepeat(ClusterSqliteException error) =>
        error.IsTransient && _call!.HasTime && Context.Database.AutoTransactionBehavior != AutoTransactionBehavior.Never;
}
