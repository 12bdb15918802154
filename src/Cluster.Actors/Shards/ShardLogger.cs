using Akka.Event;
using Cluster.Shards.Contracts;

namespace Cluster.Actors.Shards;

/// <summary>The log of a shard's actor; every line names the shard.</summary>
internal sealed class ShardLogger(ILoggingAdapter log, int shard) : IShardLogger
{
    private readonly string _shard = ShardId.TextOf(shard);

    public void Write(LogLevel level, Exception? cause, string template, params object?[] fields)
    {
        if (fields is []) template = template.Replace("{", "{{").Replace("}", "}}");
        object[] all = [_shard, .. fields.Select(field => field ?? "")];
        if (log.IsEnabled(level)) log.Log(level, cause, "shard {Shard}: " + template, all);
    }
}
