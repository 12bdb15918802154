using Akka.Actor.Setup;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Logging;

/// <summary>Passes the process's logger factory to the logger actor.</summary>
internal sealed class NodeLogSetup(ILoggerFactory logs) : Setup
{
    public ILoggerFactory Logs { get; } = logs;
}
