using System.Globalization;
using System.Runtime.CompilerServices;
using Cluster.Actors.Slots;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// Reads one shard of a feed, from this node's replica or over the link from another node's.
/// Invariant: a piece is passed on only when it is whole. So a broken stream splits no atomic write, and the next replica can continue
/// at its position.
/// </summary>
/// <param name="log">The page log that the slot follows. Null for keys.</param>
internal sealed class ShardPieces(NodeHandle self, PeerClient peers, ElementFeed local, string slot, string? log)
{
    /// <summary>How long another node may take to begin its reply.</summary>
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Ends after a copy or at a seal. It fails when every replica has failed in turn.</summary>
    public async IAsyncEnumerable<FeedPiece> ReadAsync(
        int shard, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var replicas = ReplicasToTry(shard); ;)
        {
            var pieces = replicas.Dequeue() is { } other
                ? ReadFromAsync(other, shard, from, cancellation)
                : local.ReadAsync(shard, slot, log, from, cancellation);
            await using var reading = pieces.GetAsyncEnumerator(cancellation);
            for (long answers = 0; ; answers += from.Stage == FeedStage.Reading ? 1 : 0)
            {
                try
                {
                    if (!await reading.MoveNextAsync().ConfigureAwait(false)) yield break;
                }
                catch (ChangeFeedException e) when (e.IsTransient && (answers > 1 || replicas.Count > 0))
                {
                    // The first answer waits for nothing, so it does not show that a replica works.
                    if (answers > 1) replicas = ReplicasToTry(shard);
                    break;
                }

                bool isLast = reading.Current.Position.Stage is var stage && stage != from.Stage && stage != FeedStage.Copying;
                from = reading.Current.Position;
                yield return reading.Current;
                if (isLast) yield break;
            }
        }
    }

    /// <summary>The other nodes that have a replica of the shard, and are up.</summary>
    private NodeView[] OtherReplicas(int shard)
    {
        var topology = self.Topology.Current;
        return
        [
            .. topology.Shards.Where(view => view.Shard == shard).SelectMany(view => view.Replicas)
                .Select(replica => topology.Find(replica.Node)).OfType<NodeView>()
                .Where(node => node.Id != self.NodeId && node.Status == NodeStatus.Up),
        ];
    }

    /// <summary>Where to read the shard, in this order. Null is this node, which also says why there is no replica.</summary>
    private Queue<NodeView?> ReplicasToTry(int shard)
    {
        var others = OtherReplicas(shard);
        bool triesSelf = others is [] || self.Backend!.Directory[shard].HasLocalReplica;
        return new(triesSelf ? others.Prepend<NodeView?>(null) : others);
    }

    /// <summary>A failure of the link is transient, and so is a reply that ends without saying why.</summary>
    private async IAsyncEnumerable<FeedPiece> ReadFromAsync(
        NodeView node, int shard, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var pieces = RequestAsync(node, shard, from, cancellation).GetAsyncEnumerator(cancellation);
        while (true)
        {
            try
            {
                if (!await pieces.MoveNextAsync().ConfigureAwait(false)) throw new EndOfStreamException();
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new ChangeFeedException($"shard {shard} cannot be read from {node.Name}: {e.Message}", FeedFailure.Unavailable);
            }

            yield return pieces.Current;
        }
    }

    private async IAsyncEnumerable<FeedPiece> RequestAsync(
        NodeView node, int shard, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        string target = string.Create(CultureInfo.InvariantCulture,
            $"{FeedEndpoint.Path}{Uri.EscapeDataString(slot)}?shard={shard}&stage={(int)from.Stage}&lsn={from.Lsn}&term={from.Term}");
        if (log is not null) target += $"&log={Uri.EscapeDataString(log)}";
        using var client = peers.CreateClient(ReplyTimeout);
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerClient.UrlOf(node, target));
        using var reply = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
        await foreach (var piece in PieceFrames.ReadAsync(reply, cancellation).ConfigureAwait(false)) yield return piece;
    }
}
