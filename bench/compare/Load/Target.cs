using System.Net;
using System.Net.Security;

namespace Cluster.Bench.Compare.Load;

internal enum Routing
{
    /// <summary>Clients take the addresses in turn, and send any key.</summary>
    Spread,

    /// <summary>Each client connects to one leader, and sends only that leader's keys.</summary>
    Leaders,
}

/// <summary>How clients reach a server.</summary>
internal sealed record Target(DnsEndPoint[] Addresses)
{
    public Routing Routing { get; init; }

    public SslClientAuthenticationOptions? Tls { get; init; }

    /// <summary>The file of the certificate that <see cref="Tls"/> trusts, for clients that take no such options.</summary>
    public string? Authority { get; init; }

    /// <summary>The arguments of AUTH, if any.</summary>
    public string[] Credentials { get; init; } = [];

    /// <summary>The command that ends each pipeline of SETs, if any. Its reply must count a replica.</summary>
    public string[] Wait { get; init; } = [];

    public bool IsEtcd { get; init; }
}
