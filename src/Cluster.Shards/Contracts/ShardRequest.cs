namespace Cluster.Shards.Contracts;

/// <summary>A message that expects a reply.</summary>
internal sealed record ShardRequest(object Message, IShardMailbox ReplyTo);
