using System.Globalization;
using System.Runtime.CompilerServices;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Server.Api.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// One shard of a feed of strings, as pieces of <see cref="ChangeItems"/>. A piece without items has no new record. The last piece of a
/// shard that a move has replaced has the stage <see cref="FeedStage.Ended"/>, and the LSN 0 if the reading has not reached that end.
/// </summary>
/// <param name="database">Null for all.</param>
internal sealed class StringSource(ChangeFeed feed, string slot, int shard, int? database) : IPieceSource
{
    public int Shard => shard;

    /// <summary>An older node begins with its first line. This is longer than it waits for its own replica.</summary>
    public TimeSpan ReplyTimeout => TimeSpan.FromSeconds(45);

    public static FeedPosition After(long lsn) => new(FeedStage.Reading, lsn);

    public static FeedPosition EndAt(Lsn lsn) => new(FeedStage.Ended, lsn.Value);

    public static FeedPosition After(CommittedRecords records) =>
        records.Last >= records.End ? EndAt(records.Last) : After(records.Last.Value);

    public async IAsyncEnumerable<FeedPiece> ReadAsync(FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var pieces = ReadRecordsAsync(from, cancellation).GetAsyncEnumerator(cancellation);
        for (FeedPiece? piece = null; piece?.Position.Stage != FeedStage.Ended;)
        {
            try
            {
                if (!await pieces.MoveNextAsync().ConfigureAwait(false)) yield break;
                piece = pieces.Current;
            }
            catch (ChangeFeedException end) when (end.Children.Count > 0)
            {
                piece = new FeedPiece(EndAt(end.Through), []);
            }

            yield return piece;
        }
    }

    public string TargetOf(FeedPosition from) => string.Create(CultureInfo.InvariantCulture,
        $"{ChangesEndpoint.Path}{Uri.EscapeDataString(slot)}?view=local&shard={shard}&after={from.Lsn}&maxValue={int.MaxValue}"
        + $"&db={database?.ToString(CultureInfo.InvariantCulture) ?? "all"}");

    public IAsyncEnumerable<FeedPiece> ReceiveAsync(
        NodeView node, HttpResponseMessage reply, FeedPosition from, CancellationToken cancellation) =>
        reply.Content.Headers.ContentType?.MediaType == PieceFrames.MediaType
            ? PieceFrames.ReadAsync(reply, $"{node.Name}: ", cancellation)
            : OlderChangeLines.ReadAsync(reply, $"{node.Name}: ", from.Lsn, cancellation);

    private async IAsyncEnumerable<FeedPiece> ReadRecordsAsync(FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var records in feed.ReadPiecesAsync(shard, slot, new Lsn(from.Lsn), cancellation).ConfigureAwait(false))
        {
            var changes = new List<Change>();
            for (var reader = new ChangeReader(records, database); reader.TryNext(out var change);) changes.Add(change);
            byte[] items = records.Last > records.After ? ChangeItems.Write(changes) : [];

            // A slow consumer must not keep other readers from their turn at large records.
            records.Dispose();
            yield return new FeedPiece(After(records), items);
        }
    }
}
