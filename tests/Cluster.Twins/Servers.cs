using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.Twins;

/// <summary>A cluster on loopback as an application knows it.</summary>
/// <param name="Authority">The PEM file of its certificate authority.</param>
/// <param name="Peers">The port of each program's reference, if that is a server. It has no TLS.</param>
internal sealed record Servers(NodeAddress[] Nodes, string Authority, Dictionary<string, int> Peers)
{
    public const string Host = "127.0.0.1";
    public const string User = "shop";
    public const string Password = "change-me";

    /// <summary>More than the default. The last release has only 16.</summary>
    public const int Databases = 100;

    public SslClientAuthenticationOptions Tls() => new()
    {
        TargetHost = Host,
        CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { X509Certificate2.CreateFromPem(File.ReadAllText(Authority)) },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    };

    public HttpMessageHandler Http() => new SocketsHttpHandler { SslOptions = Tls(), UseProxy = false };

    public Stream Secure(Stream connection)
    {
        var secure = new SslStream(connection);
        secure.AuthenticateAsClient(Tls());
        return secure;
    }

    /// <summary>All nodes, beginning with one that the number chooses.</summary>
    public IEnumerable<NodeAddress> From(int first) => Nodes.Select((_, i) => Nodes[(first + i) % Nodes.Length]);

    public string Sql(string database, int first) =>
        $"Nodes={HttpFrom(first)};Database={database};User={User};Password={Password};Root Certificate={Authority}";

    public string HttpFrom(int first) => string.Join(',', From(first).Select(node => $"https://{Host}:{node.HttpPort}"));
}

internal sealed record NodeAddress(int RespPort, int HttpPort, int ProcessId);
