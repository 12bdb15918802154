using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ClusterConnections;

namespace Cluster.Node.Import.Source;

/// <summary>The URL of a Redis or Valkey server. The other nodes of its cluster are reached in the same way.</summary>
internal sealed class SourceAddress
{
    public const string PasswordVariable = "CLUSTER_SOURCE_PASSWORD", CertificateVariable = "CLUSTER_SOURCE_CERTIFICATE";

    private static readonly TimeSpan ConnectTime = TimeSpan.FromSeconds(5);

    private readonly Uri _url;
    private readonly string _role;
    private readonly string? _user, _password;

    /// <param name="isTarget">It is that of a live export, which has variables of its own.</param>
    public SourceAddress(string url, bool isTarget = false)
    {
        _role = isTarget ? "target" : "source";
        // A password may hold any character, so it is split off first. No message repeats it.
        int start = url.IndexOf("://", StringComparison.Ordinal) + 3, end = Math.Max(start, url.LastIndexOf('@') + 1);
        if (!Uri.TryCreate(url[..start] + url[end..], UriKind.Absolute, out _url!)
            || _url is not { Scheme: "redis" or "rediss" or "valkey" or "valkeys", Host: not "", Query: "" })
        {
            throw new NodeRefusedException($"expected redis://[[USER]:PASSWORD@]HOST[:PORT] as the {_role}, or rediss://... for TLS");
        }

        if (_url.AbsolutePath is not ("" or "/" or "/0"))
            throw new NodeRefusedException(
                $"leave out {_url.AbsolutePath}: all databases move{(isTarget ? "" : ", unless --only-db names some")}");
        _password = AdminClient.PasswordIn(Environment.GetEnvironmentVariable(Own(PasswordVariable)));
        string[] given = end == start ? [] : [.. url[start..(end - 1)].Split(':', 2).Select(Uri.UnescapeDataString)];
        if (given.Length == 2 || (given.Length == 1 && _password is { Length: > 0 })) _user = given[0];
        if (given is [_, not ""] || (given.Length == 1 && _user is null)) _password = given[^1];
    }

    /// <summary>HOST:PORT.</summary>
    public string Seed => $"{_url.IdnHost}:{(_url.Port < 0 ? 6379 : _url.Port)}";

    /// <exception cref="IOException">The node may answer later.</exception>
    public RespChannel Connect(string node)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            using var limit = new CancellationTokenSource(ConnectTime);
            var (host, port) = HostAndPort.Parse(node);
            socket.ConnectAsync(host, port, limit.Token).AsTask().GetAwaiter().GetResult();
            var plain = new NetworkStream(socket, ownsSocket: true) { ReadTimeout = (int)ConnectTime.TotalMilliseconds };
            var channel = new RespChannel(_url.Scheme is "rediss" or "valkeys" ? Secure(plain, host) : plain);
            var reply = _user is { Length: > 0 } ? channel.Ask("AUTH", _user, _password ?? "")
                : _password is { Length: > 0 } ? channel.Ask("AUTH", _password) : channel.Ask("PING");
            return reply.IsError ? throw Refusal(node, reply.Text, Own(PasswordVariable)) : channel;
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is SocketException or OperationCanceledException or IOException) throw new IOException($"{node}: {e.Message}", e);
            if (e is not (AuthenticationException or CryptographicException)) throw;
            throw new ImportException($"no TLS connection to {node}: {e.Message} SSL_CERT_FILE names a private authority, and "
                + $"{Own(CertificateVariable)} a PEM file with the client's certificate and key");
        }
    }

    public static Exception Refusal(string node, string error, string variable = PasswordVariable) => RedisError.CodeOf(error) switch
    {
        RedisCode.Loading or RedisCode.NoMasterLink or RedisCode.MasterDown or RedisCode.Busy or RedisCode.Moved or RedisCode.Ask
            or RedisCode.ClusterDown => new IOException(error),
        RedisCode.NoAuth or RedisCode.WrongPass =>
            new ImportException($"{node} answers: {error} Put its password into the URL or {variable}"),
        _ => new ImportException($"{node} answers: {error}"),
    };

    private string Own(string variable) => variable.Replace("source", _role.ToUpperInvariant(), StringComparison.OrdinalIgnoreCase);

    /// <summary>A cluster announces its nodes by address, so a certificate for the URL's host holds for all of them.</summary>
    private SslStream Secure(Stream plain, string host)
    {
        var secured = new SslStream(plain, leaveInnerStreamOpen: false, (_, certificate, _, errors) => errors == SslPolicyErrors.None
            || (errors == SslPolicyErrors.RemoteCertificateNameMismatch && ((X509Certificate2)certificate!).MatchesHostname(_url.IdnHost))
                ? true
                : throw new AuthenticationException($"its certificate is not trusted for this name ({errors})."));
        var options = new SslClientAuthenticationOptions { TargetHost = host };
        if (Environment.GetEnvironmentVariable(Own(CertificateVariable)) is { Length: > 0 } file)
            options.ClientCertificateContext =
                SslStreamCertificateContext.Create(NodeCertificate.ForTls(X509Certificate2.CreateFromPemFile(file)), null, true);
        secured.AuthenticateAsClient(options);
        return secured;
    }
}
