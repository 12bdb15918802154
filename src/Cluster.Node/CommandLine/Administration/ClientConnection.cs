using System.Globalization;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Cluster.Node.CommandLine;

/// <summary>How a verb reaches a running node as clients do: with their password, and with TLS if the address says tls://. The password is not an option: what stands on a command line is there for every user of the machine to see.</summary>
internal static class ClientConnection
{
    public const string PasswordVariable = "CLUSTER_PASSWORD";

    private const string Tls = "tls://";
    private const int LineBytesMax = 4096;

    /// <param name="address">HOST:PORT or tls://HOST:PORT.</param>
    /// <param name="option">That named it.</param>
    /// <param name="patience">For each read and write that blocks.</param>
    /// <param name="cancellation">Of connecting.</param>
    /// <exception cref="NodeRefusedException">Nobody listens there, or not to us.</exception>
    public static async Task<Stream> OpenAsync(string address, string option, TimeSpan patience, CancellationToken cancellation)
    {
        string place = address.StartsWith(Tls, StringComparison.Ordinal) ? address[Tls.Length..] : address;
        int colon = place.LastIndexOf(':');
        if (colon <= 0 || place.Contains('/')
            || !int.TryParse(place.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port))
            throw new NodeRefusedException($"{option}: expected HOST:PORT of any node, as its ready line says after resp=, or tls://HOST:PORT, got '{address}'");
        string host = place[..colon].Trim('[', ']');
        var client = new TcpClient { NoDelay = true, ReceiveTimeout = (int)patience.TotalMilliseconds, SendTimeout = (int)patience.TotalMilliseconds };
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
            if (e is AuthenticationException) throw new NodeRefusedException($"the certificate of {address} is of no authority that this system trusts: the environment variable SSL_CERT_FILE has to name the file of its authority ({e.Message})");
            if (e is SocketException or IOException) throw new NodeRefusedException($"no node answers at {address} ({e.Message}): name one that runs with {option} HOST:PORT");
            throw;
        }
    }

    /// <summary>A node that wants a password says so now, not after hours of work for it.</summary>
    private static async Task IntroduceAsync(Stream stream, string? password, CancellationToken cancellation)
    {
        string request = string.IsNullOrEmpty(password)
            ? "*1\r\n$4\r\nPING\r\n"
            : string.Create(CultureInfo.InvariantCulture, $"*2\r\n$4\r\nAUTH\r\n${Encoding.UTF8.GetByteCount(password)}\r\n{password}\r\n");
        await stream.WriteAsync(Encoding.UTF8.GetBytes(request), cancellation).ConfigureAwait(false);
        var line = new StringBuilder();
        byte[] next = new byte[1];
        while (line.Length < LineBytesMax && await stream.ReadAsync(next, cancellation).ConfigureAwait(false) == 1 && next[0] != '\n')
            if (next[0] != '\r') line.Append((char)next[0]);

        // Whatever else it says: one that wants none does not mind to hear one, and one that is just opening its shards listens.
        string answer = line.ToString().TrimStart('-');
        if (answer.StartsWith("HTTP/", StringComparison.Ordinal))
            throw new NodeRefusedException("that is an HTTP port: name the client port, which the ready line shows after resp=");
        // White space around it may be part of the password, or the line end of the file that it came from.
        if (answer.StartsWith("WRONGPASS", StringComparison.Ordinal) && password?.Trim() is { } trimmed && trimmed != password)
            await IntroduceAsync(stream, trimmed, cancellation).ConfigureAwait(false);
        else if (answer.StartsWith("NOAUTH", StringComparison.Ordinal) || answer.StartsWith("WRONGPASS", StringComparison.Ordinal))
            throw new NodeRefusedException($"{answer} The environment variable {PasswordVariable} has to hold the password (cluster.resp.password)");
    }
}
