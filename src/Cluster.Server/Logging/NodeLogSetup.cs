using Akka.Actor.Setup;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Hosting;

/// <summary>Passes the process's logger factory to the logger actor.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeLogSetup(ILoggerFactory logs) : Setup
{
    public ILoggerFactory Logs { get; } = logs;
}
