using Microsoft.Extensions.Logging;

namespace Cluster.Client;

internal static partial class ClientLog
{
    [LoggerMessage(1, LogLevel.Information, "{Subject} has moved from {Former} to {Node}")]
    public static partial void Moved(this ILogger log, string subject, string former, string node);

    [LoggerMessage(2, LogLevel.Warning, "Redis cannot use {Node}: {Cause}")]
    public static partial void Refused(this ILogger log, string node, string cause);
}
