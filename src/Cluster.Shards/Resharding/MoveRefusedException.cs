namespace Cluster.Shards.Resharding;

/// <summary>The move cannot succeed, and is cancelled with this reason.</summary>
internal sealed class MoveRefusedException(string message) : Exception(message);
