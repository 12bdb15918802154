namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// Repeats Migrate or EnsureCreated from the start. Both look at the database under the write lock before they change it, so they may be
/// repeated after an unknown outcome too. They wait for another instance for as long as that takes.
/// </summary>
internal sealed class SchemaStrategy(DbContext context) : FailoverStrategy(context.GetService<ExecutionStrategyDependencies>())
{
    private readonly HashSet<object> _tracked =
        new(context.ChangeTracker.Entries().Select(entry => entry.Entity), ReferenceEqualityComparer.Instance);

    private int _failuresLeft = 5;

    public async Task<T> RunAsync<T>(Call call, Func<Task<T>> work)
    {
        // Inside the application's strategy this one would be skipped. The change ends with this method.
        Current = null;
        return call.IsAsync
            ? await this.ExecuteAsync(_ => work(), call.Cancellation).ConfigureAwait(false)
            : this.Execute(() => work().GetAwaiter().GetResult());
    }

    protected override bool MayRepeat(ClusterSqliteException error) =>
        error.SqliteErrorCode == SQLitePCL.raw.SQLITE_BUSY || ((error.IsTransient || error.IsOutcomeUnknown) && _failuresLeft-- > 0);

    // What a failed seeder has added would otherwise be saved beside that of its next run.
    protected override void OnRetry()
    {
        base.OnRetry();
        foreach (var entry in Context.ChangeTracker.Entries().Where(entry => !_tracked.Contains(entry.Entity)).ToList())
            entry.State = EntityState.Detached;
    }
}
