using ClusterConnections;

namespace Cluster.Node.Verbs.Administration;

/// <summary>Sends commands that are safe to repeat. If its node dies, hangs or cannot answer now, it turns to the next one.</summary>
internal sealed class AnyNode(string first) : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250), PerAttempt = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<string> _addresses = [first];
    private RespChannel? _channel;
    private int _at;

    /// <param name="addresses">HOST:PORT of client ports. They have TLS if the first has.</param>
    public void Learn(IEnumerable<string> addresses)
    {
        string scheme = _addresses[0].StartsWith(AdminClient.TlsScheme, StringComparison.Ordinal) ? AdminClient.TlsScheme : "";
        _addresses.AddRange([.. addresses.Select(address => scheme + address).Except(_addresses)]);
    }

    /// <summary>The command must be safe to repeat.</summary>
    /// <exception cref="NodeRefusedException">A node has refused the command for good.</exception>
    /// <exception cref="TimeoutException">No node could answer for a minute.</exception>
    public async Task<string> CallAsync(string[] command, CancellationToken cancellation)
    {
        for (long since = TimeProvider.System.GetTimestamp(); ; await Task.Delay(Pause, cancellation).ConfigureAwait(false))
        {
            var reply = await TryAsync(command, cancellation).ConfigureAwait(false);
            if (!reply.IsError) return reply.Text;
            if (reply.Code is not (RedisCode.TryAgain or RedisCode.Loading or RedisCode.Unknown))
                throw new NodeRefusedException(reply.Text);
            if (TimeProvider.System.GetElapsedTime(since) > Patience) throw new TimeoutException(RedisError.TextOf(reply.Text));
            Dispose();
            _at = (_at + 1) % _addresses.Count;
        }
    }

    public void Dispose()
    {
        _channel?.Dispose();
        _channel = null;
    }

    private async Task<RespReply> TryAsync(string[] command, CancellationToken cancellation)
    {
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        attempt.CancelAfter(PerAttempt);
        try
        {
            var channel = _channel ??= await AdminClient.OpenRespAsync(_addresses[_at], "--at", attempt.Token).ConfigureAwait(false);
            return await Task.Run(() => channel.Ask([.. command]), attempt.Token).WaitAsync(attempt.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or NodeRefusedException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            return new('-', RespChannel.BytesOf($"TRYAGAIN no node answers; the last was {_addresses[_at]} ({e.Message})"));
        }
    }
}
