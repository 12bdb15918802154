using System.Globalization;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Cluster.Node.CommandLine;

/// <summary>
/// Connects a verb to a node's client port, with TLS if the address starts with tls://. The password comes from the environment, because
/// every user of the machine can see a command line.
/// </summary>
internal static class ClientConnection
{
    public const string PasswordVariable = "CLUSTER_PASSWORD";

    private const string UserVariable = "CLUSTER_USER";
    private const string Tls = "tls://";
    private const int LineBytesMax = 4096;

    /// <param name="address">HOST:PORT or tls://HOST:PORT.</param>
    /// <param name="option">The option that gave the address, for error messages.</param>
    /// <param name="patience">The timeout of each blocking read and write.</param>
    /// <param name="cancellation">Cancels the connection attempt.</param>
    /// <exception cref="NodeRefusedException">The node is unreachable or rejects the connection.</exception>
    public static async Task<Stream> OpenAsync(string address, string option, TimeSpan patience, CancellationToken cancellation)
    {
        string place = address.StartsWith(Tls, StringComparison.Ordinal) ? address[Tls.Length..] : address;
        int colon = place.LastIndexOf(':');
        if (colon <= 0 || place.Contains('/')
            || !int.TryParse(place.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port))
            throw new NodeRefusedException(
                $"{option}: expected HOST:PORT or tls://HOST:PORT (see resp= in a node's ready line), got '{address}'");
        string host = place[..colon].Trim('[', ']');
        var client = new TcpClient
        {
            NoDelay = true,
            ReceiveTimeout = (int)patience.TotalMilliseconds,
            SendTimeout = (int)patience.TotalMilliseconds
        };
        Stream? stream = null;
        try
        {
            await client.ConnectAsync(host, port, cancellation).ConfigureAwait(false);
            stream = client.GetStream();
            if (place != address) stream = await ClientTls.SecureAsync(stream, host, cancellation).ConfigureAwait(false);
            await IntroduceAsync(stream, Environment.GetEnvironmentVariable(PasswordVariable), cancellation).ConfigureAwait(false);
            return stream;
        }
        catch (Exception e)
        {
            if (stream is not null) await stream.DisposeAsync().ConfigureAwait(false);
            client.Dispose();
            if (e is AuthenticationException)
                throw new NodeRefusedException($"the certificate of {address} is not trusted: "
                    + $"set the environment variable SSL_CERT_FILE to its CA certificate ({e.Message})");
            if (e is SocketException or IOException)
                throw new NodeRefusedException(
                    $"no node answers at {address} ({e.Message}): specify a running node with {option} HOST:PORT");
            throw;
        }
    }

    /// <summary>Detects a missing or wrong password now, not after hours of work.</summary>
    private static async Task IntroduceAsync(Stream stream, string? password, CancellationToken cancellation)
    {
        string[] command = Environment.GetEnvironmentVariable(UserVariable) is { Length: > 0 } user ? ["AUTH", user, password ?? ""]
            : string.IsNullOrEmpty(password) ? ["PING"]
            : ["AUTH", password];
        string request = $"*{command.Length}\r\n"
            + string.Concat(command.Select(word => $"${Encoding.UTF8.GetByteCount(word)}\r\n{word}\r\n"));
        await stream.WriteAsync(Encoding.UTF8.GetBytes(request), cancellation).ConfigureAwait(false);
        var line = new StringBuilder();
        byte[] next = new byte[1];
        while (line.Length < LineBytesMax && await stream.ReadAsync(next, cancellation).ConfigureAwait(false) == 1 && next[0] != '\n')
            if (next[0] != '\r') line.Append((char)next[0]);

        // Other errors are harmless: the node may need no password, or may still be opening its shards.
        string answer = line.ToString().TrimStart('-');
        if (answer.StartsWith("HTTP/", StringComparison.Ordinal))
            throw new NodeRefusedException("that is an HTTP port: name the client port, which the ready line shows after resp=");
        // Surrounding white space may be part of the password, or the line ending of the file it was read from.
        if (answer.StartsWith("WRONGPASS", StringComparison.Ordinal) && password?.Trim() is { } trimmed && trimmed != password)
            await IntroduceAsync(stream, trimmed, cancellation).ConfigureAwait(false);
        else if (answer.StartsWith("NOAUTH", StringComparison.Ordinal) || answer.StartsWith("WRONGPASS", StringComparison.Ordinal))
            throw new NodeRefusedException(
                $"{answer} Set the environment variable {PasswordVariable} to the client password (cluster.resp.password)");
    }
}
