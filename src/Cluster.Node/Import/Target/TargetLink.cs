using System.Diagnostics;
using ClusterConnections;

namespace Cluster.Node.Import.Target;

/// <summary>A connection to the cluster that outlives failovers. It sends a command again until it is answered. One thread.</summary>
internal sealed class TargetLink(TargetCluster cluster, RespChannel? channel = null) : IDisposable
{
    private const int PauseMillis = 100;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private RespChannel? _channel = channel;
    private string? _redirect;
    private string _failure = "";
    private int _selected;

    /// <summary>That of the next commands.</summary>
    public int Database { get; set; }

    public RespReply Call(params ReadOnlySpan<object> command) =>
        Try(command) is var reply && reply.IsError ? throw new ImportException($"the cluster refuses {command[0]}: {reply.Text}") : reply;

    /// <summary>The reply may be an error that no further attempt would change.</summary>
    public RespReply Try(params ReadOnlySpan<object> command)
    {
        byte[] request = RespChannel.Encode(command);
        Send(request);
        return Receive(request);
    }

    /// <summary>A failure shows when the reply is wanted.</summary>
    public void Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest = default)
    {
        cluster.Stop.ThrowIfCancellationRequested();
        try
        {
            _channel ??= _redirect is null ? cluster.OpenAny() : cluster.OpenRedirected(_redirect);
            if (_selected != Database && _channel.Ask("SELECT", Database) is { IsError: true } error)
                throw IsPassing(error) ? new IOException(error.Text) : new ImportException($"database {Database}: {error.Text}");
            _selected = Database;
            _channel.Write(head, rest);
        }
        catch (Exception e) when (e is IOException or NodeRefusedException)
        {
            Break(e.Message);
        }
    }

    /// <summary>The next reply as it is. Null if the connection is lost.</summary>
    public RespReply? TryReceive()
    {
        try
        {
            return _channel is null ? null : _channel.Input.Reply();
        }
        catch (IOException e)
        {
            Break(e.Message);
            return null;
        }
    }

    /// <summary>For the one command that was sent, which the caller passes again.</summary>
    public RespReply Receive(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest = default)
    {
        for (long since = Stopwatch.GetTimestamp(), attempt = 0; ; attempt++, Send(head, rest))
        {
            if (TryReceive() is { } reply)
            {
                if (!IsPassing(reply)) return reply;
                Break(reply.Text);
                if (RedisError.RedirectOf(reply.Text) is { } leader) _redirect = leader;
                else cluster.PreferAnother();
            }

            if (Stopwatch.GetElapsedTime(since) > Patience) throw new ImportException($"the cluster does not answer: {_failure}");
            if (attempt == 0) continue;
            cluster.Log.Show($"waiting for the cluster: {_failure}");
            cluster.Stop.WaitHandle.WaitOne(PauseMillis);
        }
    }

    public void Dispose() => _channel?.Dispose();

    private static bool IsPassing(RespReply reply) => reply.IsError
        && reply.Code is RedisCode.Moved or RedisCode.Unknown or RedisCode.TryAgain or RedisCode.ClusterDown or RedisCode.Loading
            or RedisCode.NoReplicas or RedisCode.Busy;

    private void Break(string failure)
    {
        Dispose();
        (_channel, _redirect, _selected, _failure) = (null, null, 0, failure);
    }
}
