using Akka.Event;

namespace Cluster.Actors.Shards;

/// <summary>The log of a shard's actor; every line names the shard.</summary>
internal sealed class ShardJournal(ILoggingAdapter log, int shard) : IShardJournal
{
    private readonly string _shard = ShardId.TextOf(shard);

    /// <summary>The message without its shard. One without fields is taken literally.</summary>
    public static string TextOf(string template, object?[] fields) =>
        fields is [] ? template : SemanticLogMessageFormatter.Instance.Format(template, fields.Select(field => field ?? ""));

    public void Write(LogLevel level, Exception? cause, string template, params object?[] fields)
    {
        if (fields is []) template = template.Replace("{", "{{").Replace("}", "}}");
        object[] all = [_shard, .. fields.Select(field => field ?? "")];
        if (log.IsEnabled(level)) log.Log(level, cause, "shard {Shard}: " + template, all);
    }
}
