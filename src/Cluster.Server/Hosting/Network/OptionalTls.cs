using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Cluster.Server.Hosting.Network;

/// <summary>Serves TLS and plain HTTP on one port, so that nodes can encrypt documents while probes and proxies stay as they are.</summary>
internal static class OptionalTls
{
    /// <summary>No HTTP method begins with this byte.</summary>
    private const byte HandshakeRecord = 0x16;

    /// <summary>A connection that has sent nothing by then counts as plain, and Kestrel's timeouts take over.</summary>
    private static readonly TimeSpan FirstByteTimeout = TimeSpan.FromSeconds(30);

    public static void Use(ListenOptions listen, TlsHandshakeCallbackOptions tls, Func<bool> hasCertificate)
    {
        ConnectionDelegate plain = null!;
        listen.Use(encrypted => async connection =>
        {
            // A starting node has no certificate yet. Clients try again after a closed connection, but not after plain text.
            if (!await BeginsWithHandshakeAsync(connection).ConfigureAwait(false)) await plain(connection).ConfigureAwait(false);
            else if (hasCertificate()) await encrypted(connection).ConfigureAwait(false);
        });
        listen.UseHttps(tls);
        listen.Use(next => plain = next);
    }

    private static async Task<bool> BeginsWithHandshakeAsync(ConnectionContext connection)
    {
        using var timeout = new CancellationTokenSource(FirstByteTimeout);
        try
        {
            var read = await connection.Transport.Input.ReadAsync(timeout.Token).ConfigureAwait(false);
            bool isHandshake = read.Buffer.FirstSpan is [HandshakeRecord, ..];
            connection.Transport.Input.AdvanceTo(read.Buffer.Start);
            return isHandshake;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return false; // The HTTP layer meets the same idle or broken connection, and ends it.
        }
    }
}
