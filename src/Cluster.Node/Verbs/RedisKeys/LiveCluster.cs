using System.Diagnostics;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Recovery;
using ClusterConnections;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>The running cluster that --into names: its keys and its clock. One thread.</summary>
internal sealed class LiveCluster : IKeyCommands, IDisposable
{
    private readonly List<RespChannel> _channels = [];
    private readonly Stopwatch _sinceStart = Stopwatch.StartNew();
    private readonly ClusterKeys _keys;
    private readonly long _startMillis;
    private readonly CancellationToken _cancellation;

    private LiveCluster(string address, long startMillis, CancellationToken cancellation)
    {
        Address = address;
        _startMillis = startMillis;
        _cancellation = cancellation;
        _keys = new ClusterKeys(address, Connect);
    }

    /// <summary>That of a client port.</summary>
    public string Address { get; }

    /// <summary>By the cluster's clock, in ms since 1970.</summary>
    public long NowMillis => _startMillis + _sinceStart.ElapsedMilliseconds;

    /// <summary>Checks the address and the credentials. Reading the archive may take hours, so this comes first.</summary>
    public static async Task<LiveCluster> FindAsync(string address, CancellationToken cancellation)
    {
        string port = await AdminClient.FindClientPortAsync(address, "--into", cancellation).ConfigureAwait(false);
        long micros = await ArchiveUndoVerb.TimeAtAsync(port, cancellation).ConfigureAwait(false);
        return new LiveCluster(port, micros / 1000, cancellation);
    }

    public RespReply[] Run(int database, IReadOnlyList<KeyCommand> commands)
    {
        _cancellation.ThrowIfCancellationRequested();
        return _keys.Run(database, commands);
    }

    public void Dispose() => _channels.ForEach(channel => channel.Dispose());

    private KeyConnection Connect(string node)
    {
        bool needsScheme = node != Address && Address.StartsWith(AdminClient.TlsScheme, StringComparison.Ordinal);
        var opening = AdminClient.OpenRespAsync(needsScheme ? AdminClient.TlsScheme + node : node, "--into", _cancellation);
        var channel = opening.GetAwaiter().GetResult();
        _channels.Add(channel);
        AdminClient.EndReadOnly(channel);
        return new KeyConnection(channel.Write, channel.Input.Reply);
    }
}
