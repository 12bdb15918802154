using System.Data;
using System.Data.Common;

namespace Cluster.Sqlite.Client;

internal sealed class ClusterSqliteTransaction(ClusterSqliteConnection connection) : DbTransaction
{
    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    public override bool SupportsSavepoints => true;

    protected override DbConnection? DbConnection => IsCurrent ? connection : null;

    private bool IsCurrent => connection.Transaction == this;

    public override void Commit() => EndAsync(commits: true, isAsync: false).GetAwaiter().GetResult();

    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        EndAsync(commits: true, isAsync: true, cancellationToken);

    public override void Rollback() => EndAsync(commits: false, isAsync: false).GetAwaiter().GetResult();

    public override Task RollbackAsync(CancellationToken cancellationToken = default) =>
        EndAsync(commits: false, isAsync: true, cancellationToken);

    public override void Save(string savepointName) => MarkAsync("SAVEPOINT", savepointName, isAsync: false).GetAwaiter().GetResult();

    public override Task SaveAsync(string savepointName, CancellationToken cancellationToken = default) =>
        MarkAsync("SAVEPOINT", savepointName, isAsync: true, cancellationToken);

    public override void Rollback(string savepointName) => MarkAsync("ROLLBACK TO", savepointName, isAsync: false).GetAwaiter().GetResult();

    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default) =>
        MarkAsync("ROLLBACK TO", savepointName, isAsync: true, cancellationToken);

    public override void Release(string savepointName) => MarkAsync("RELEASE", savepointName, isAsync: false).GetAwaiter().GetResult();

    public override Task ReleaseAsync(string savepointName, CancellationToken cancellationToken = default) =>
        MarkAsync("RELEASE", savepointName, isAsync: true, cancellationToken);

    public override ValueTask DisposeAsync() => IsCurrent ? new(RollbackAsync()) : default;

    /// <summary>SQLite ends a transaction by itself at some errors. Later statements would then commit one by one.</summary>
    public void CheckOpen()
    {
        if (!IsCurrent || connection.Session is { IsInTransaction: false, BeginsLater: false })
            throw new InvalidOperationException("The transaction has ended.");
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && IsCurrent) Rollback();
    }

    private async Task EndAsync(bool commits, bool isAsync, CancellationToken cancellation = default)
    {
        if (commits || !IsCurrent) CheckOpen();
        connection.Session.BeginsLater = false;
        if (connection.Session.IsInTransaction)
            await connection.RunAsync(commits ? "COMMIT" : "ROLLBACK", isAsync, cancellation).ConfigureAwait(false);
        connection.Transaction = null;
    }

    private async Task MarkAsync(string verb, string savepointName, bool isAsync, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(savepointName);
        CheckOpen();
        await connection.RunAsync($"{verb} {SqlText.Quote(savepointName)}", isAsync, cancellation).ConfigureAwait(false);
    }
}
