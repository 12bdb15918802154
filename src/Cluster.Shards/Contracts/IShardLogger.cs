using Akka.Event;

namespace Cluster.Shards.Contracts;

/// <summary>The log of one shard. A message is a template with named fields, and the implementation adds the shard's number.</summary>
internal interface IShardLogger
{
    /// <summary>The message without its shard. One without fields is taken literally.</summary>
    static string TextOf(string template, object?[] fields) =>
        fields is [] ? template : SemanticLogMessageFormatter.Instance.Format(template, fields.Select(field => field ?? ""));

    void Write(LogLevel level, Exception? cause, string template, params object?[] fields);

    void Info(string template, params object?[] fields) => Write(LogLevel.InfoLevel, null, template, fields);

    void Warning(string template, params object?[] fields) => Write(LogLevel.WarningLevel, null, template, fields);

    void Error(Exception? cause, string template, params object?[] fields) => Write(LogLevel.ErrorLevel, cause, template, fields);
}
