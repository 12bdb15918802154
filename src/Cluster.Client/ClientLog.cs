using Microsoft.Extensions.Logging;

namespace Cluster.Client;

internal static partial class ClientLog
{
    [LoggerMessage(1, LogLevel.Information, "{Subject} has moved from {Former} to {Node}")]
    public static partial void Moved(this ILogger log, string subject, string former, string node);

    [LoggerMessage(2, LogLevel.Warning, "Redis cannot use {Node}: {Cause}")]
    public static partial void Refused(this ILogger log, string node, string cause);

    [LoggerMessage(3, LogLevel.Information, "This instance runs the subscription {Name}")]
    public static partial void Runs(this ILogger log, string name);

    [LoggerMessage(4, LogLevel.Warning, "This instance has lost the lease of the subscription {Name}")]
    public static partial void LostLease(this ILogger log, string name, Exception? cause);

    [LoggerMessage(5, LogLevel.Error, "The subscription {Name} has failed, and tries again")]
    public static partial void Failed(this ILogger log, string name, Exception cause);

    [LoggerMessage(6, LogLevel.Warning, "The subscription {Name} starts over: {Reason}")]
    public static partial void StartsOver(this ILogger log, string name, string reason);
}
