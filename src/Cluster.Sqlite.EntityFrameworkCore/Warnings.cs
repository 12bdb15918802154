using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>They reach ILogger and LogTo. ConfigureWarnings cannot make them throw, which would end programs that worked.</summary>
internal static class Warnings
{
    public static void DroppedService(IDiagnosticsLogger logger, Type service, Type own) => Log(
        logger, new(CoreEventId.ProviderBaseId + 900, "Cluster.Sqlite.ServiceDropped"),
        $"UseClusterSqlite has dropped {own.Name}, the application's {service.Name}. Call ReplaceService after it, or use a ClusterClient. "
        + "Another IHistoryRepository may not find the history of a migrated database.");

    public static void DroppedSession(IDiagnosticsLogger logger) => Log(
        logger, new(CoreEventId.ProviderBaseId + 901, "Cluster.Sqlite.SessionDropped"),
        "A context has returned to its pool, which has ended its temporary tables and triggers. "
        + "To keep them as a file does, add Keep Sessions=true to the connection string.");

    private static void Log(IDiagnosticsLogger logger, EventId id, string message)
    {
        logger.Logger.Log(LogLevel.Warning, id, message, exception: null, static (text, _) => text);
        if (!logger.DbContextLogger.ShouldLog(id, LogLevel.Warning)) return;
        var definition = new EventDefinition(logger.Options, id, LogLevel.Warning, id.Name!, _ => static (_, _) => { });
        logger.DbContextLogger.Log(new EventData(definition, (_, _) => message));
    }
}
