using Microsoft.Extensions.Logging;

namespace Cluster.Server.Logging;

/// <summary>The names of log levels, in Akka's and in Litestream's settings.</summary>
internal static class LogLevels
{
    public const string Names = "trace, debug, info, warn or error";

    public static LogLevel? Parse(string name) => name.Trim().ToLowerInvariant() switch
    {
        "trace" or "debug" => LogLevel.Debug,
        "info" => LogLevel.Information,
        "warn" or "warning" => LogLevel.Warning,
        "error" => LogLevel.Error,
        _ => null,
    };
}
