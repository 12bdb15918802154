using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Update;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Runs the <see cref="SchemaCheck"/> before a save's SQL is written, which depends on who changes its row versions.</summary>
internal sealed class CheckedDatabase(DatabaseDependencies dependencies, RelationalDatabaseDependencies relational)
    : RelationalDatabase(dependencies, relational)
{
    private IRelationalConnection Connection => RelationalDependencies.Connection;

    public override int SaveChanges(IList<IUpdateEntry> entries) => RowVersion.IsIn(Connection.Context.Model)
        ? SchemaCheck.Before(Connection, CommandSource.SaveChanges, () => base.SaveChanges(entries))
        : base.SaveChanges(entries);

    public override Task<int> SaveChangesAsync(IList<IUpdateEntry> entries, CancellationToken cancellationToken = default) =>
        RowVersion.IsIn(Connection.Context.Model)
            ? SchemaCheck.BeforeAsync(
                Connection, CommandSource.SaveChanges, () => base.SaveChangesAsync(entries, cancellationToken), cancellationToken)
            : base.SaveChangesAsync(entries, cancellationToken);
}
