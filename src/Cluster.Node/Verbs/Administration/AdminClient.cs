using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Cluster.ObjectStores;
using Cluster.Server.PageLogs;
using Cluster.Server.Users;
using ClusterConnections;

namespace Cluster.Node.Verbs.Administration;

/// <summary>A node has understood an HTTP request and answered with an error, which is the message.</summary>
internal sealed class ApiErrorException(string error) : Exception(error);

/// <summary>
/// How every verb reaches a running node: addresses, TLS and credentials for both of its ports. Credentials come from the environment,
/// because every user of the machine can see a command line, or else from <see cref="LocalAccess"/>. A node that is unreachable or refuses
/// is a <see cref="NodeRefusedException"/>.
/// </summary>
internal static class AdminClient
{
    public const string SecretVariable = "CLUSTER_SECRET", UserVariable = "CLUSTER_USER", PasswordVariable = "CLUSTER_PASSWORD";
    public const string TlsScheme = "tls://";

    /// <summary>A variable that was filled from a file has that file's line ending, which is no part of the password.</summary>
    public static string? PasswordIn(string? variable) => variable?.TrimEnd('\r', '\n');

    /// <param name="address">The value of --at: HOST:PORT or a URL, of either port.</param>
    public static Uri UrlOf(string address)
    {
        string text = address.Trim().TrimEnd('/').Replace(TlsScheme, "https://", StringComparison.Ordinal);
        return Uri.TryCreate($"{(text.Contains("://") ? "" : "http://")}{text}/", UriKind.Absolute, out var url)
            && url.Scheme is "http" or "https"
                ? url
                : throw new NodeRefusedException($"--at or --http: expected HOST:PORT or https://HOST:PORT, got '{address}'");
    }

    /// <summary>Where the routes begin. A path counts only as a proxy's prefix, which ends in a slash.</summary>
    public static Uri RootOf(string address) => new(UrlOf(address), address.EndsWith('/') ? "." : "/");

    /// <param name="ifAbsent">What it means if the server has no such route.</param>
    /// <param name="document">The body, which is sent as JSON.</param>
    /// <exception cref="AuthenticationException">The given access does not trust the node.</exception>
    /// <exception cref="ApiErrorException">The node has sent an error in place of the document.</exception>
    public static async Task<T> AskAsync<T>(
        Uri node, HttpMethod method, string target, TimeSpan patience, CancellationToken cancellation, string? ifAbsent = null,
        object? document = null, GivenAccess? given = null)
    {
        using var client = OpenHttp(node, patience, followsRedirects: true, given);
        try
        {
            using var request = new HttpRequestMessage(method, target.TrimStart('/'));
            if (document is not null) request.Content = new StringContent(ApiJson.Indented(document), Encoding.UTF8, "application/json");
            using var response = await client.SendAsync(request, cancellation).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            // A conflict lists the outcome of each shard.
            if (response.IsSuccessStatusCode || response.StatusCode == HttpStatusCode.Conflict) return ApiJson.Read<T>(body);
            throw response.StatusCode switch
            {
                HttpStatusCode.Unauthorized when given is not null => Refusal($"refuses the password of {given.User}"),
                HttpStatusCode.Unauthorized when Environment.GetEnvironmentVariable(UserVariable)?.Contains(':') == true =>
                    Refusal($"needs credentials, and HTTP's Basic scheme cannot carry the colon in {UserVariable}: use another name"),
                HttpStatusCode.Unauthorized =>
                    Refusal($"needs a valid {UserVariable} and {PasswordVariable}, or the cluster's shared secret in {SecretVariable}"),
                HttpStatusCode.MethodNotAllowed when ifAbsent is not null => Refusal(ifAbsent),
                HttpStatusCode.NotFound =>
                    Refusal(ifAbsent ?? "is no node, or one of an older release, for which `cluster placement` lists the nodes"),
                _ when body is [(byte)'{', ..] => new ApiErrorException(ApiJson.Read<ApiError>(body).Error),
                var status => Refusal($"answers HTTP {(int)status}: {ApiError.TextOf(body)}"),
            };
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new NodeRefusedException(
                $"no node answers at {node.Authority} within {patience.TotalSeconds:0} s", "It may be starting, overloaded or unreachable");
        }
        catch (HttpRequestException e) when (given is not null && e.InnerException is AuthenticationException untrusted)
        {
            throw untrusted;
        }
        catch (Exception e) when (e is HttpRequestException or JsonException && !cancellation.IsCancellationRequested)
        {
            throw new NodeRefusedException($"no node answers at {node.Authority}: {e.Message.TrimEnd('.')}",
                "--at takes an address from the ready line of a running node, with https:// for TLS");
        }

        Exception Refusal(string cause) => new NodeRefusedException($"the server at {node.Authority} {cause}");
    }

    /// <summary>A client for one database or bucket. Its base address is the route, the name and a slash.</summary>
    /// <param name="url">cluster://HOST:PORT/NAME, or the HTTP URL.</param>
    /// <exception cref="SettingsException">The URL is malformed.</exception>
    public static HttpClient OpenNamed(string url, string route, TimeSpan patience)
    {
        if (Uri.TryCreate(url, UriKind.Absolute, out var uri)
            && uri is { Scheme: "cluster" or "http" or "https", Port: > 0, UserInfo: "", Query: "", Fragment: "", AbsolutePath: var path }
            && (path.StartsWith(route + "/", StringComparison.Ordinal) ? path[route.Length..] : path).Trim('/') is var name
            && PageLogName.IsValid(name))
        {
            string scheme = uri.Scheme == "https" ? "https" : "http";
            return OpenHttp(new Uri($"{scheme}://{uri.Authority}{route}/{name}/"), patience, followsRedirects: false);
        }

        throw new SettingsException($"expected cluster://HOST:PORT/NAME, with a port of a node and a name of {PageLogName.Rule}");
    }

    /// <param name="address">HOST:PORT or tls://HOST:PORT of either port, or the URL of the HTTP port.</param>
    /// <param name="option">The option that gave the address, for error messages.</param>
    public static async Task<RespChannel> OpenRespAsync(string address, string option, CancellationToken cancellation) =>
        (await ReachAsync(address, option, cancellation).ConfigureAwait(false)).Channel;

    /// <summary>Ends the effect of cluster.resp.readonly. If the user may not do that, a reader refuses the writes.</summary>
    public static void EndReadOnly(RespChannel channel) => channel.Ask("READWRITE");

    /// <summary>Checks an address and the credentials. Returns that of the client port, whose scheme holds for all nodes.</summary>
    public static async Task<string> FindClientPortAsync(string address, string option, CancellationToken cancellation)
    {
        var (channel, found) = await ReachAsync(address, option, cancellation).ConfigureAwait(false);
        channel.Dispose();
        return found;
    }

    private static async Task<(RespChannel Channel, string At)> ReachAsync(string address, string option, CancellationToken cancellation)
    {
        bool isUrl = address.StartsWith("http://", StringComparison.Ordinal) || address.StartsWith("https://", StringComparison.Ordinal);
        string named = isUrl ? AddressOf(UrlOf(address)) : address;
        if (await TryOpenRespAsync(named, option, cancellation).ConfigureAwait(false) is { } direct) return (direct, named);
        return await NodePorts.OtherAsync(UrlOf(address), wantsClientPort: true, cancellation).ConfigureAwait(false) is { } other
            && await TryOpenRespAsync(AddressOf(other), option, cancellation).ConfigureAwait(false) is { } found
                ? (found, AddressOf(other))
                : throw new NodeRefusedException(
                    "that is an HTTP port: write https:// if it needs TLS, or name the client port (resp= in the ready line)");

        static string AddressOf(Uri url) => $"{(url.Scheme == "https" ? TlsScheme : "")}{url.Host}:{url.Port}";
    }

    /// <summary>Null if an HTTP server answers.</summary>
    private static async Task<RespChannel?> TryOpenRespAsync(string address, string option, CancellationToken cancellation)
    {
        string place = address.StartsWith(TlsScheme, StringComparison.Ordinal) ? address[TlsScheme.Length..] : address;
        if (!HostAndPort.TryParse(place, out var parsed) || parsed.Host.Length == 0)
            throw new NodeRefusedException(
                $"{option}: expected HOST:PORT or tls://HOST:PORT (see resp= in a node's ready line), got '{address}'");
        RespChannel? channel = null;
        try
        {
            var (host, port) = parsed;
            // The socket would take commands for either address, and the caller wants that of the client port.
            var local = LocalAccess.At(host, port);
            if (local?.HasHttpAt(host, port) == true) return null;
            channel = new(local?.TryConnect()
                ?? await ConnectAsync(host, port, hasTls: place != address, mayBeProxy: false, null, cancellation).ConfigureAwait(false));
            var (user, password) = CredentialsFor(host, port);
            // Another host may be mistyped, and the target of another option may be another cluster.
            bool offersSecret = option == "--at" && SettingsRules.IsLoopback(host);
            var signingIn = Task.Run(() => TrySignIn(channel, user, password, offersSecret), cancellation);
            if (await signingIn.WaitAsync(cancellation).ConfigureAwait(false)) return channel;
            channel.Dispose();
            return null;
        }
        catch (Exception e)
        {
            channel?.Dispose();
            if (e is AuthenticationException)
                throw new NodeRefusedException($"the certificate of {address} is not trusted: "
                    + $"set the environment variable {NamedCluster.AuthorityVariable} to its CA certificate ({e.Message})");
            if (e is not (SocketException or IOException)) throw;
            string hint = channel is not null && place == address ? $"; if the node uses TLS, write {TlsScheme}{address}" : "";
            throw new NodeRefusedException(
                $"no node answers at {address} ({e.Message}): specify a running node with {option} HOST:PORT{hint}");
        }
    }

    /// <summary>With which a verb signs in at that client port.</summary>
    public static (string? User, string? Password) CredentialsFor(string host, int port) => SecretFor(host, port) is { } secret
        ? (User.SecretName, secret)
        : (Environment.GetEnvironmentVariable(UserVariable), PasswordIn(Environment.GetEnvironmentVariable(PasswordVariable)));

    /// <summary>Detects a missing or wrong password now, not after hours of work. False if an HTTP server answers.</summary>
    public static bool TrySignIn(RespChannel channel, string? user, string? password, bool offersSecret = false)
    {
        // The password must not go to a port that speaks HTTP or expects TLS.
        string answer = channel.Send(["PING"]).TrimStart('-');
        if (answer.StartsWith("HTTP/", StringComparison.Ordinal)) return false;
        string[]? command = user is { Length: > 0 } ? ["AUTH", user, password ?? ""]
            : string.IsNullOrEmpty(password) ? null : ["AUTH", password];
        // Other errors are harmless: the node may need no password, or may still be opening its shards.
        if (command is not null) answer = channel.Send(command).TrimStart('-');
        var code = RedisError.CodeOf(answer);
        if (command is null && code == RedisCode.NoAuth && offersSecret && SignsInWithSecret(channel)) return true;
        if (command is not null && code == RedisCode.Loading) throw new NodeRefusedException(answer);
        if (code is RedisCode.WrongPass or RedisCode.NoAuth)
            throw new NodeRefusedException($"{answer} Set the environment variable {PasswordVariable} to "
                + (command is [_, var name, _] ? $"the password of the user {name}" : "the client password (cluster.resp.password)"));
        return true;
    }

    private static bool SignsInWithSecret(RespChannel channel) =>
        Environment.GetEnvironmentVariable(SecretVariable) is { Length: > 0 } secret
        && channel.Send(["AUTH", User.SecretName, secret.Trim()]) == "+OK";

    /// <summary>That of the node on this machine, for a port of its cluster, unless the user has named credentials.</summary>
    private static string? SecretFor(string host, int port) =>
        Array.TrueForAll([UserVariable, PasswordVariable], name => string.IsNullOrEmpty(Environment.GetEnvironmentVariable(name)))
            ? LocalAccess.For(host, port)?.ReadSecret()
            : null;

    private static HttpClient OpenHttp(Uri root, TimeSpan patience, bool followsRedirects, GivenAccess? given = null) =>
        new(NewHandler(followsRedirects, given)) { BaseAddress = root, Timeout = patience };

    /// <summary>For the requests to one node.</summary>
    public static HttpMessageHandler NewHandler(bool followsRedirects, GivenAccess? given = null)
    {
        var transport = NewTransport(followsRedirects, given);
        var credentials = given is not null
            ? new CredentialsHandler(transport, given.Variable)
            : new CredentialsHandler(transport, Environment.GetEnvironmentVariable) { SecretFor = url => SecretFor(url.IdnHost, url.Port) };
        return new HttpPortHandler(credentials, given);
    }

    public static HttpMessageHandler NewTransport(bool followsRedirects, GivenAccess? given = null)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = followsRedirects };
        handler.ConnectCallback = (context, cancellation) =>
        {
            var url = context.InitialRequestMessage.RequestUri!;
            bool hasTls = url.Scheme == Uri.UriSchemeHttps;
            return !hasTls && given is null && LocalAccess.At(url.IdnHost, url.Port)?.TryConnect() is { } socket
                ? ValueTask.FromResult(socket)
                : ConnectAsync(url.IdnHost, url.Port, hasTls, mayBeProxy: true, given?.Roots, cancellation);
        };
        var transport = new SocketErrorHandler(handler);
        return given is null ? new LocalSocketHandler(transport) : transport;
    }

    /// <summary>The authority that vouches for that port. Null leaves it to the machine's, if the address asks for TLS.</summary>
    public static X509Certificate2Collection? RootsFor(string host, int port) =>
        LocalAccess.For(host, port)?.ReadRoots() ?? NamedCluster.ReadRoots();

    /// <param name="roots">Null: <see cref="RootsFor"/>.</param>
    private static async ValueTask<Stream> ConnectAsync(
        string host, int port, bool hasTls, bool mayBeProxy, X509Certificate2Collection? roots, CancellationToken cancellation)
    {
        bool isOnlyAskedByVariable = !hasTls && roots is null && LocalAccess.For(host, port) is null;
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(host, port, cancellation).ConfigureAwait(false);
            var plain = new NetworkStream(socket, ownsSocket: true);
            // A port with a known authority gets credentials, so it gets TLS whatever the address says.
            roots ??= RootsFor(host, port);
            return hasTls || roots is not null
                ? await ClientTls.SecureAsync(plain, host, cancellation, mayBeProxy, roots).ConfigureAwait(false)
                : plain;
        }
        catch (Exception e) when (e is IOException or AuthenticationException && isOnlyAskedByVariable)
        {
            socket.Dispose();
            throw new NodeRefusedException($"no TLS connection to {host}:{port} ({e.Message.TrimEnd('.')})",
                $"{NamedCluster.AuthorityVariable} asks for TLS. Unset it for a port that has none");
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
