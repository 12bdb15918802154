namespace Cluster.Shards.Host;

/// <summary>A message that expects a reply.</summary>
internal sealed record ShardRequest(object Message, IShardMailbox ReplyTo);
