using System.Net;
using System.Net.Sockets;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Start;

/// <summary>What a node tries before it stores its name and its keys, so that a corrected line finds nothing of a wrong one.</summary>
/// <param name="given">The user's settings.</param>
internal sealed class StartChecks(SettingsReader given, ListenHost host)
{
    private const string RespHostKey = "cluster.resp.host", HttpHostKey = "cluster.http.host";

    /// <exception cref="NodeRefusedException">One cannot be listened on.</exception>
    public void TryPorts()
    {
        TryPort(StartFolder.HostKey, "akka.remote.dot-netty.tcp.port");
        TryPort(RespHostKey, "cluster.resp.port");
        TryPort(RespHostKey, RespSection.SentinelPort.Key);
        TryPort(HttpHostKey, "cluster.http.port");
    }

    /// <param name="origin">Names the authority in a message.</param>
    /// <param name="isNew">No cluster has it yet, so strict clients must accept it too.</param>
    /// <exception cref="NodeRefusedException">The node would have no certificate that its clients accept.</exception>
    public void Try(NodeAuthority authority, string origin, bool isNew)
    {
        if (given.Get(SecuritySection.Certificate).Length > 0) return;
        if (authority.Key is null)
            throw new NodeRefusedException($"{origin}: the authority has come without its key. Put that into the file of --authority on "
                + "the first node, or give each node -D cluster.tls.certificate=FILE");
        string[] names = [HostOf(StartFolder.HostKey), HostOf(RespHostKey), HostOf(HttpHostKey), given.Text("cluster.resp.announce-host")];
        OwnAuthority.Try(authority, CertificateIssuer.HostsOf([.. names, .. given.Get(SecuritySection.Hosts)]), origin, isNew);
    }

    private string HostOf(string key) => given.IsGiven(key) ? given.Text(key) : host.Name;

    /// <summary>Another name than that of the host is left to the node.</summary>
    private void TryPort(string hostKey, string portKey)
    {
        string name = HostOf(hostKey);
        if ((name == host.Name ? host.Address : IPAddress.TryParse(name, out var literal) ? literal : null) is not { } address) return;
        int port = given.Port(portKey);
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, port));
        }
        catch (SocketException e)
        {
            throw new NodeRefusedException(e.SocketErrorCode == SocketError.AddressNotAvailable
                ? $"{(name == host.Name ? host.Origin : hostKey)}: {name} is not an address of this machine"
                : $"{portKey}: cannot listen on {name}:{port}: {e.Message}");
        }
    }
}
