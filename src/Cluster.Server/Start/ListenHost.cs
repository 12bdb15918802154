using System.Net;
using System.Net.Sockets;
using Cluster.Server.Resources;
using Cluster.Server.Settings;

namespace Cluster.Server.Start;

/// <summary>How other machines reach this one.</summary>
/// <param name="Origin">The option or the key that has named it.</param>
internal sealed record ListenHost(string Name, IPAddress Address, string Origin)
{
    /// <exception cref="NodeRefusedException">No other machine could use it.</exception>
    public static ListenHost Of(string typed, string origin)
    {
        string name = typed.Trim() is ['[', .. var inner, ']'] ? inner : typed.Trim();
        if (Uri.CheckHostName(name) == UriHostNameType.Unknown || typed.Contains("]:", StringComparison.Ordinal))
            throw new NodeRefusedException($"{origin}: expected a host name or an IP address without a port, got '{typed}'. "
                + "-D sets cluster.resp.port, cluster.http.port and akka.remote.dot-netty.tcp.port");
        if (SettingsRules.IsAny(name))
            throw new NodeRefusedException($"{origin}: expected the name or address at which other machines reach this one, got '{name}'");
        if (IPAddress.TryParse(name, out var literal)) return new(name, literal, origin);
        var address = Resolve(name, origin);
        if (IPAddress.IsLoopback(address) && !SettingsRules.IsLoopback(name))
            throw new NodeRefusedException($"{origin}: on this machine {name} is {address}, which no other machine reaches. "
                + "Correct its line in /etc/hosts, or give the machine's IP address");
        return new(name, address, origin);
    }

    /// <summary>A node with another port gets it as a part of its name, so that several can share a machine.</summary>
    public string NodeName(int clientPort, bool isDefaultPort) =>
        string.Concat(Name.Select(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' ? letter : '-')).TrimStart('-')
        + (isDefaultPort ? "" : $"-{clientPort}");

    /// <summary>As the node's listeners choose.</summary>
    private static IPAddress Resolve(string name, string origin)
    {
        try
        {
            var addresses = Dns.GetHostAddresses(name);
            return Array.Find(addresses, address => address.AddressFamily == AddressFamily.InterNetwork) ?? addresses[0];
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new NodeRefusedException($"{origin}: the name {name} has no address ({e.Message})");
        }
    }
}
