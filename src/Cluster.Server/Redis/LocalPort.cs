using System.IO.Pipelines;
using System.Net;

namespace Cluster.Server.Redis;

/// <summary>The client port for callers in this process, such as the console. Its connections have pipes in place of a socket.</summary>
internal sealed class LocalPort(RespServices services)
{
    public TimeSpan WriteTimeout => services.Options.WriteTimeout;

    /// <summary>A connection is listed here while it runs.</summary>
    public ClientRegistry Clients => services.Clients;

    public ClientSession NewSession(EndPoint? remote) => services.Sessions.Create(remote, local: null);

    public RespConnection Connect(ClientSession session, IDuplexPipe transport) => new(services, session, transport);
}
