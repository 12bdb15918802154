namespace Cluster.Shards.Wire;

/// <summary>An encoded batch (from another node) does not have the documented shape.</summary>
internal sealed class CommandFormatException(string message) : FormatException(message);
