using Cluster.Sqlite.EntityFrameworkCore.Copying;

namespace Microsoft.EntityFrameworkCore;

public static class ClusterSqliteCopyExtensions
{
    /// <summary>
    /// Copies all rows of another context's tables, and then reads both databases again to compare them. Create the tables first, and stop
    /// the writers of both. It changes no row, and refuses to begin if this database has one that the source lacks. After a failure, call
    /// it again: it skips the rows that have arrived.
    /// </summary>
    /// <param name="source">The same entities on any relational provider. Its query filters do not apply.</param>
    /// <param name="leaveBehind">The source's tables and columns that its model lacks, such as "audit" and "Orders.Legacy".</param>
    /// <returns>The number of rows in all tables.</returns>
    /// <exception cref="InvalidOperationException">The models or the rows differ. The message names the table.</exception>
    public static Task<long> CopyFromAsync(
        this DatabaseFacade database, DbContext source, IProgress<CopyProgress>? progress = null, IEnumerable<string>? leaveBehind = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(source);
        if (!database.IsSqlite()) throw new InvalidOperationException("CopyFromAsync fills a context that has UseClusterSqlite.");
        if (!source.Database.IsRelational()) throw new ArgumentException("The source needs a relational provider.", nameof(source));
        if (database.CurrentTransaction is not null || System.Transactions.Transaction.Current is not null)
            throw new InvalidOperationException("CopyFromAsync commits in steps, so call it outside a transaction.");
        var target = ((IDatabaseFacadeDependenciesAccessor)database).Context;
        return new DatabaseCopy(source, target, progress, cancellationToken).RunAsync(leaveBehind ?? []);
    }
}
