using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ClusterConnections;

namespace Cluster.Node.Verbs.Administration;

/// <summary>The cluster that the environment names, in the way of the keys Hosts, Authority and TLS of a connection string.</summary>
internal static class NamedCluster
{
    public const string HostsVariable = "CLUSTER_HOSTS", AuthorityVariable = "CLUSTER_AUTHORITY";

    /// <summary>One address, as --at takes it.</summary>
    private const string AddressVariable = "CLUSTER_AT";

    private const string TlsVariable = "CLUSTER_TLS";

    private static readonly TimeSpan ConnectPatience = TimeSpan.FromSeconds(2);

    /// <summary>Null if no variable names a node. Of several hosts, it is the first that accepts a connection.</summary>
    /// <exception cref="NodeRefusedException">The variables are malformed, or contradict each other.</exception>
    public static string? Address(bool isClientPort)
    {
        string? address = Variable(AddressVariable), text = Variable(HostsVariable);
        if (text is null) return address;
        if (address is not null)
            throw new NodeRefusedException($"{HostsVariable} and {AddressVariable} are both set, and may name two clusters: unset one");

        bool usesTls = UsesTls();
        var hosts = HostList.Parse(text, usesTls, problem => new NodeRefusedException($"{HostsVariable} {problem}"));
        var ports = Array.ConvertAll(hosts, host => isClientPort ? host.Redis : new DnsEndPoint(host.Http.IdnHost, host.Http.Port));
        if (ports is []) throw new NodeRefusedException($"{HostsVariable} names no host");
        var chosen = ports is [var only] ? only : Array.Find(ports, Accepts) ?? ports[0];
        string scheme = !usesTls ? "" : isClientPort ? AdminClient.TlsScheme : "https://";
        return scheme + HostAndPort.InUrl($"{chosen.Host}:{chosen.Port}");
    }

    /// <summary>Null without the variable. With it, every connection to a node has TLS.</summary>
    /// <exception cref="NodeRefusedException">The file cannot be read, or has no certificate.</exception>
    public static X509Certificate2Collection? ReadRoots()
    {
        if (Variable(AuthorityVariable) is not { } file) return null;
        X509Certificate2Collection roots = [];
        try
        {
            roots.ImportFromPemFile(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new NodeRefusedException($"{AuthorityVariable} cannot be read: {e.Message}");
        }

        return roots.Count > 0 ? roots : throw new NodeRefusedException($"{AuthorityVariable}: {file} has no PEM certificate");
    }

    private static bool UsesTls()
    {
        bool hasAuthority = Variable(AuthorityVariable) is not null;
        if (Variable(TlsVariable) is not { } text) return hasAuthority;
        if (!bool.TryParse(text, out bool isOn)) throw new NodeRefusedException($"{TlsVariable} needs true or false");
        return isOn || !hasAuthority ? isOn : throw new NodeRefusedException($"{AuthorityVariable} needs TLS, and {TlsVariable} is false");
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text && !string.IsNullOrWhiteSpace(text) ? text : null;

    private static bool Accepts(DnsEndPoint port)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var patience = new CancellationTokenSource(ConnectPatience);
        try
        {
            socket.ConnectAsync(port, patience.Token).AsTask().GetAwaiter().GetResult();
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // If no host accepts, the verb reports why the first does not.
            return false;
        }
    }
}
