using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Update;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Runs the <see cref="SchemaCheck"/> before a save's SQL is written, which depends on who changes its row versions.</summary>
internal sealed class CheckedDatabase(DatabaseDependencies dependencies, RelationalDatabaseDependencies relational)
    : RelationalDatabase(dependencies, relational)
{
    private IRelationalConnection Connection => RelationalDependencies.Connection;

    private DatabaseFacade Facade => Connection.Context.Database;

    public override int SaveChanges(IList<IUpdateEntry> entries)
    {
        var behavior = LockFileForKeys();
        try
        {
            return RowVersion.IsIn(Connection.Context.Model)
                ? SchemaCheck.Before(Connection, CommandSource.SaveChanges, () => base.SaveChanges(entries))
                : base.SaveChanges(entries);
        }
        finally
        {
            Facade.AutoTransactionBehavior = behavior;
        }
    }

    public override async Task<int> SaveChangesAsync(IList<IUpdateEntry> entries, CancellationToken cancellationToken = default)
    {
        var behavior = LockFileForKeys();
        try
        {
            var save = RowVersion.IsIn(Connection.Context.Model)
                ? SchemaCheck.BeforeAsync(
                    Connection, CommandSource.SaveChanges, () => base.SaveChangesAsync(entries, cancellationToken), cancellationToken)
                : base.SaveChangesAsync(entries, cancellationToken);
            return await save.ConfigureAwait(false);
        }
        finally
        {
            Facade.AutoTransactionBehavior = behavior;
        }
    }

    /// <summary>A single insert needs a transaction too, or a rollback could follow <see cref="FileKeys"/>. Returns the setting.</summary>
    private AutoTransactionBehavior LockFileForKeys()
    {
        var behavior = Facade.AutoTransactionBehavior;
        if (behavior == AutoTransactionBehavior.WhenNeeded && FileKeys.FileOf(Connection) is not null)
            Facade.AutoTransactionBehavior = AutoTransactionBehavior.Always;
        return behavior;
    }
}
