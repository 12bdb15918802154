using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>They reach ILogger and LogTo. ConfigureWarnings cannot make them throw, which would end programs that worked.</summary>
internal static class Warnings
{
    public static void DroppedSession(IDiagnosticsLogger logger) => Log(
        logger, new(CoreEventId.ProviderBaseId + 901, "Cluster.Sqlite.SessionDropped"),
        "A context has returned to its pool inside a transaction. That was rolled back, which has also ended the context's temporary "
        + "tables and triggers. End each transaction before you dispose its context.");

    private static void Log(IDiagnosticsLogger logger, EventId id, string message)
    {
        logger.Logger.Log(LogLevel.Warning, id, message, exception: null, static (text, _) => text);
        if (!logger.DbContextLogger.ShouldLog(id, LogLevel.Warning)) return;
        var definition = new EventDefinition(logger.Options, id, LogLevel.Warning, id.Name!, _ => static (_, _) => { });
        logger.DbContextLogger.Log(new EventData(definition, (_, _) => message));
    }
}
