using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Where a model and its tables say whose rules they follow (docs/design/server-rules.md).</summary>
internal static class ServerRules
{
    /// <summary>The snapshots of migrations have it too.</summary>
    public const string Annotation = "Cluster:Rules";

    /// <summary>Null for SQLite's own rules.</summary>
    public static DatabaseServer? Of(IReadOnlyModel model) => model[Annotation] is string name ? Enum.Parse<DatabaseServer>(name) : null;

    /// <summary>A constraint in the definition of each table.</summary>
    public static string MarkOf(DatabaseServer server) => $"CONSTRAINT \"Rules of {server}\" CHECK (1)";

    /// <summary>Refuses guards of those servers that SQLite's provider would accept and ignore.</summary>
    public static void RefuseIdleGuards(IModel model)
    {
        foreach (var entity in model.GetEntityTypes())
        {
            if (entity["SqlServer:IsTemporal"] is true)
                throw new NotSupportedException($"{entity.DisplayName()} is temporal, but SQLite keeps no history. Remove IsTemporal.");
            if (entity.GetIndexes().Any(index => index.IsUnique && index["Npgsql:NullsDistinct"] is false))
            {
                throw new NotSupportedException(
                    $"{entity.DisplayName()} has an index with AreNullsDistinct(false), but SQLite's unique indexes allow many nulls. "
                    + "Remove that call, and index a computed column that replaces the null.");
            }
        }
    }
}
