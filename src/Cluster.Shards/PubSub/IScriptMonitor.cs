namespace Cluster.Shards.PubSub;

/// <summary>Learns of the commands that scripts call in the shards that this node leads.</summary>
internal interface IScriptMonitor
{
    /// <summary>A longer command is cut, because its client waits while it is shown.</summary>
    const int ShownBytesMax = 64 << 10;

    /// <summary>Called by a shard's actor once the script's writes are committed. It must not wait.</summary>
    void Called(int database, KeyList arguments);
}
