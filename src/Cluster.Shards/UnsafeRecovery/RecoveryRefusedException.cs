namespace Cluster.Shards.UnsafeRecovery;

/// <summary>The unsafe recovery is invalid or ambiguous, and nothing was changed. The one-line message says what to do instead.</summary>
internal sealed class RecoveryRefusedException(string message) : Exception(message);
