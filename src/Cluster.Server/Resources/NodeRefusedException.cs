namespace Cluster.Server.Resources;

/// <summary>
/// The node or verb cannot run as requested, for example because the folder belongs to another cluster. The message is one line.
/// </summary>
internal sealed class NodeRefusedException(string message) : Exception(message);
