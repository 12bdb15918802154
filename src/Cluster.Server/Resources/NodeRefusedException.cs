namespace Cluster.Node.CommandLine;

/// <summary>
/// The node or verb cannot run as requested, for example because the folder belongs to another cluster. The message is one line.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeRefusedException(string message) : Exception(message);
