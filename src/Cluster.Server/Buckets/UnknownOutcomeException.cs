namespace Cluster.Server.Buckets;

/// <summary>A write failed after it had left this node. Every other failure of a write means that nothing was written.</summary>
internal sealed class UnknownOutcomeException(Exception cause) : Exception(
    $"the write may or may not have been committed: {(cause is OperationCanceledException ? "no reply in time" : cause.Message)}", cause);
