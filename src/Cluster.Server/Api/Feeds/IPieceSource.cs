using Cluster.Shards.Slots.Changes;

namespace Cluster.Server.Api.Feeds;

/// <summary>What <see cref="ShardPieces"/> needs to know of a feed: how a replica makes the pieces of one shard.</summary>
internal interface IPieceSource
{
    int Shard { get; }

    /// <summary>How long another node may take to begin its reply.</summary>
    TimeSpan ReplyTimeout { get; }

    /// <summary>Reads this node's replica.</summary>
    IAsyncEnumerable<FeedPiece> ReadAsync(FeedPosition from, CancellationToken cancellation);

    /// <summary>The path and query that make another node read its replica.</summary>
    string TargetOf(FeedPosition from);

    /// <summary>Reads that node's reply.</summary>
    IAsyncEnumerable<FeedPiece> ReceiveAsync(NodeView node, HttpResponseMessage reply, FeedPosition from, CancellationToken cancellation);
}
