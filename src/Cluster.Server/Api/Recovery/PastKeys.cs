using Cluster.Archive.Restore;
using Cluster.Commands.Placement;
using Cluster.Shards.Reads;
using Cluster.Shards.Resharding;
using ClusterConnections;

namespace Cluster.Server.Api.Recovery;

/// <summary>The Redis keys of a restored folder, as they were at its moment. Expiry times are in true time. One thread.</summary>
internal sealed class PastKeys : IKeyCommands, IDisposable
{
    private readonly Dictionary<int, (RestoredKeys Keys, OfflineCommands Commands)> _shards = [];
    private readonly ShardMap _map;

    public PastKeys(RestoreOptions options, RestoreRequest request, RestoreReport report, CancellationToken cancellation)
    {
        _map = ArchivedMap.MapOf(report.Cluster.History, report.Cluster.ShardCount);
        long now = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        try
        {
            foreach (var shard in report.Shards.Where(shard => shard.Shard >= 0))
            {
                var keys = new RestoredKeys(options, shard, report.Cluster.Cluster, cancellation);

                // A moment that lies in the future was stamped by a wrong clock.
                long timeOfDay = request.Time ?? Math.Min(shard.Moment, now);
                _shards[shard.Shard] = (keys, new OfflineCommands(keys.Store, keys.ClusterTime, timeOfDay));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="RestoredKeys.Names"/>
    public IEnumerable<byte[]> Names(int database) => _shards.Values.SelectMany(shard => shard.Keys.Names(database));

    public RestoredKeys ShardOf(int database, byte[] name) => _shards[_map.ShardOf(database, name)].Keys;

    /// <summary>Returns the reply in RESP2, which is valid until the next call.</summary>
    public ReadOnlySpan<byte> Run(int database, KeyCommand command)
    {
        // A restore of a single shard has no map of its own time.
        var shard = _shards.Count == 1 ? _shards.Values.Single() : _shards[_map.ShardOf(database, command.Key)];
        return shard.Commands.Run(database, command.Words);
    }

    public RespReply[] Run(int database, IReadOnlyList<KeyCommand> commands) => [.. commands.Select(command =>
    {
        var reply = Run(database, command);
        return new RespReplyReader().Take(ref reply)!;
    })];

    public void Dispose()
    {
        foreach (var (keys, _) in _shards.Values) keys.Dispose();
    }
}
