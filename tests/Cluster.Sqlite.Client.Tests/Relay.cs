using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>Passes TCP on to a node, and breaks a connection at a chosen request.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TaskCompletionSource _disposed = new();
    private readonly int _target;
    private volatile Cut? _cut;
    private volatile bool _isDead;
    private volatile bool _isSilent;
    private volatile bool _isFrozen;
    private int _connections;
    private int _pipelines;
    private int _checks;
    private int _presences;
    private volatile TcpClient? _presence;

    public Relay(Uri node)
    {
        _target = node.Port;
        _listener.Start();
        Setting = $";Nodes={_listener.LocalEndpoint}";
        _ = Task.Run(AcceptAsync);
    }

    /// <summary>To append to a connection string.</summary>
    public string Setting { get; }

    /// <summary>If it is set, new clients must speak TLS.</summary>
    public X509Certificate2? Certificate { get; set; }

    /// <summary>The connections so far, also those whose handshake has failed.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The requests with SQL so far.</summary>
    public int Pipelines => Volatile.Read(ref _pipelines);

    /// <summary>The questions about the replica file so far.</summary>
    public int Checks => Volatile.Read(ref _checks);

    /// <summary>The connections that have asked for a presence so far.</summary>
    public int Presences => Volatile.Read(ref _presences);

    /// <summary>Changes each reply, and must keep its length.</summary>
    public Func<string, string> Rewrite { get; set; } = reply => reply;

    /// <summary>The node holds a request of presence.</summary>
    public bool HasPresence => _presence is not null;

    public bool HasCut => _cut is null;

    public void DropRequest(string text) => _cut = new(text, IsDelivered: false);

    public void DropReply(string requestText) => _cut = new(requestText, IsDelivered: true);

    public void DropAllReplies(string requestText) => _cut = new(requestText, IsDelivered: true, IsLasting: true);

    public void DropPresence() => _presence!.Dispose();

    public void DropEverything() => _isDead = true;

    /// <summary>Requests vanish, and connections stay open.</summary>
    public void Silence() => _isSilent = true;

    /// <summary>The same, and the node also keeps the connections that the client closes.</summary>
    public void Freeze() => _isFrozen = _isSilent = true;

    public void Dispose()
    {
        _listener.Dispose();
        _disposed.TrySetResult();
    }

    private static async Task CopyAsync(Stream from, Stream to, Func<string, bool> passes, Func<string, string> change)
    {
        byte[] buffer = new byte[1 << 16];
        while (await from.ReadAsync(buffer) is > 0 and var count && passes(Encoding.Latin1.GetString(buffer, 0, count)))
            await to.WriteAsync(Encoding.Latin1.GetBytes(change(Encoding.Latin1.GetString(buffer, 0, count))));
    }

    private async Task AcceptAsync()
    {
        while (true) _ = ServeAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task<Stream> OpenAsync(TcpClient client)
    {
        Interlocked.Increment(ref _connections);
        if (Certificate is not { } certificate) return client.GetStream();
        var secure = new SslStream(client.GetStream());
        await secure.AuthenticateAsServerAsync(certificate);
        return secure;
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using var client = accepted;
        using var node = new TcpClient { NoDelay = client.NoDelay = true };
        await node.ConnectAsync(IPAddress.Loopback, _target);
        var (front, back) = (await OpenAsync(client), node.GetStream());
        bool dropsReply = false, isPresence = false;
        await Task.WhenAny(CopyAsync(back, front, PassesReply, reply => Rewrite(reply)), CopyAsync(front, back, request =>
        {
            if (request.Contains("\"steps\"", StringComparison.Ordinal)) Interlocked.Increment(ref _pipelines);
            if (request.Contains("/replica", StringComparison.Ordinal)) Interlocked.Increment(ref _checks);
            if (!isPresence && request.Contains("/presence?", StringComparison.Ordinal))
            {
                isPresence = true;
                Interlocked.Increment(ref _presences);
            }

            if (_cut is not { } cut || !request.Contains(cut.Text, StringComparison.Ordinal)) return !_isDead;
            if (!cut.IsLasting) _cut = null;
            return dropsReply = cut.IsDelivered;
        }, request => _isSilent ? "" : request));
        if (_isFrozen) await _disposed.Task;

        bool PassesReply(string reply)
        {
            if (reply.Contains("present\n", StringComparison.Ordinal)) _presence = client;
            return !dropsReply;
        }
    }

    private sealed record Cut(string Text, bool IsDelivered, bool IsLasting = false);
}
