namespace Akka.Persistence.Replicated.Client;

/// <summary>A node's error reply.</summary>
internal sealed class RefusedException(string error) : IOException(error)
{
    public string Code { get; } = error.Split(' ')[0];

    /// <summary>Another node, or a later try, may serve the command.</summary>
    public bool IsPassing =>
        Code is "MOVED" or "TRYAGAIN" or "CLUSTERDOWN" or "UNKNOWN" or "LOADING" or "READONLY" or "NOREPLICAS" or "BUSY"
        || Message.StartsWith("ERR max number of clients", StringComparison.Ordinal)
        || Message.StartsWith("ERR closing the connection", StringComparison.Ordinal);
}
