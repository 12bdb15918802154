namespace Cluster.Actors.Shards;

/// <summary>The log lines of one shard. The implementation adds the shard's number.</summary>
internal interface IShardJournal
{
    void Info(string text);

    void Warning(string text);

    void Error(Exception? cause, string text);
}
