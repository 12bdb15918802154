namespace Cluster.Hosting;

/// <summary>The node cannot run. The message names the cause, such as a wrong setting, or a port or data folder in use.</summary>
public sealed class ClusterNodeException(string message, Exception? cause) : Exception(message, cause);
