using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Metadata.Internal;
using Microsoft.EntityFrameworkCore.Sqlite.Diagnostics.Internal;

namespace Microsoft.EntityFrameworkCore;

public static class ClusterSqliteModelExtensions
{
    /// <summary>
    /// Makes dates, durations, decimals, lengths and the case of text behave as on that server. This changes how values are stored, so it
    /// needs a new database and new migrations. Tables that were created with other rules are refused. Other providers ignore the call.
    /// </summary>
    public static ModelBuilder UseRulesOf(this ModelBuilder modelBuilder, DatabaseServer server)
    {
        ArgumentNullException.ThrowIfNull(modelBuilder);
        if (!Enum.IsDefined(server)) throw new ArgumentOutOfRangeException(nameof(server), server, "Expected PostgreSql or SqlServer.");
        bool isSqlite = ((Model)modelBuilder.Model).ScopedModelDependencies?.Logger.Definitions is SqliteLoggingDefinitions;
        if (isSqlite && !SupportedModels.Contain(modelBuilder.Model))
            throw new InvalidOperationException("UseRulesOf needs UseClusterSqlite in place of UseSqlite, with a cluster or a client.");
        return modelBuilder.HasAnnotation(ServerRules.Annotation, server.ToString());
    }
}
