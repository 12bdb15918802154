using System.Globalization;
using Cluster.Actors.Slots;
using Cluster.Shards.Slots.Changes;

namespace Cluster.Server.Api.Feeds;

/// <summary>One shard of a feed of elements.</summary>
internal sealed class ElementSource(ElementFeed feed, string slot, int shard) : IPieceSource
{
    public int Shard => shard;

    public TimeSpan ReplyTimeout => TimeSpan.FromSeconds(15);

    public IAsyncEnumerable<FeedPiece> ReadAsync(FeedPosition from, CancellationToken cancellation) =>
        feed.ReadAsync(shard, slot, from, cancellation);

    public string TargetOf(FeedPosition from) => string.Create(CultureInfo.InvariantCulture,
        $"{FeedEndpoint.Path}{Uri.EscapeDataString(slot)}?shard={shard}&stage={(int)from.Stage}&lsn={from.Lsn}&term={from.Term}");

    public IAsyncEnumerable<FeedPiece> ReceiveAsync(
        NodeView node, HttpResponseMessage reply, FeedPosition from, CancellationToken cancellation) =>
        PieceFrames.ReadAsync(reply, prefix: "", cancellation);
}
