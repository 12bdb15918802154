using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Reads;

/// <summary>Runs commands that only read on a restored store, in which time stands still at the restored moment. One thread.</summary>
internal sealed class OfflineCommands
{
    private readonly StagedKeys _keys;
    private readonly long _clusterTime;

    /// <param name="clusterTime">The restored moment, as the store's expiry times count it.</param>
    /// <param name="timeOfDay">The same moment in true time, from which replies compute when something expires.</param>
    public OfflineCommands(ShardStore store, long clusterTime, long timeOfDay)
    {
        var clock = new HybridClock(TimeProvider.System);
        clock.Set(clock.Offset, new ClockLeaps(0, timeOfDay - clusterTime));
        _keys = new StagedKeys(store, clock);
        _clusterTime = clusterTime;
    }

    /// <summary>Returns the reply in RESP2, which is valid until the next call. Blocks.</summary>
    public ReadOnlySpan<byte> Run(int database, byte[][] words)
    {
        _keys.Close();
        _keys.Open(KeyView.Frozen, shard: 0, _clusterTime);
        _keys.Database = database;
        var command = new ArgumentList();
        foreach (byte[] word in words) command.Add(word);
        var reply = new ReplyBuffer(_keys.Keyspace);
        CommandCall.Run(DataCommands.Find(words[0])!, command.Arguments, _keys.Keyspace, protocol: 2, reply);
        return reply.Span;
    }
}
