using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Server.Api.Slots;
using Cluster.Server.Http;
using Cluster.Shards.Slots.Changes;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// Reads one shard for a slot of elements, from this node's replica or over the link from another node's. A piece is passed on only when
/// it is whole, so the next replica can continue at its position.
/// </summary>
internal sealed class ShardPieces(RespServices resp, PeerClient peers, ElementFeed feed, string slot)
{
    private const int HeaderBytes = 1 + sizeof(int) + 3 * sizeof(long);

    // In the place of a stage. The frame then holds a message.
    private const byte Transient = 0xFD, Gap = 0xFE, OtherHistory = 0xFF;

    /// <summary>Until the other node has begun its reply.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    /// <summary>Ends after a copy or at a seal. It fails when every replica has failed in turn.</summary>
    public async IAsyncEnumerable<FeedPiece> ReadAsync(
        int shard, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var replicas = new RemoteChanges(resp, peers);
        for (var sources = replicas.RoundOf(shard); ;)
        {
            var pieces = sources.Dequeue() is { } other
                ? ReadFromAsync(other, shard, from, cancellation)
                : feed.ReadAsync(shard, slot, from, cancellation);
            await using var reading = pieces.GetAsyncEnumerator(cancellation);
            for (long answers = 0; ; answers += from.Stage == FeedStage.Reading ? 1 : 0)
            {
                try
                {
                    if (!await reading.MoveNextAsync().ConfigureAwait(false)) yield break;
                }
                catch (ChangeFeedException e) when (e.IsTransient && (answers > 1 || sources.Count > 0))
                {
                    // The first answer waits for nothing, so it does not show that a replica works.
                    if (answers > 1) sources = replicas.RoundOf(shard);
                    break;
                }

                bool isLast = reading.Current.Position.Stage is var stage && stage != from.Stage && stage != FeedStage.Copying;
                from = reading.Current.Position;
                yield return reading.Current;
                if (isLast) yield break;
            }
        }
    }

    /// <summary>The other side of the link.</summary>
    public async Task ServeAsync(Stream to, int shard, FeedPosition from, CancellationToken cancellation)
    {
        await to.FlushAsync(cancellation).ConfigureAwait(false);
        try
        {
            await foreach (var piece in feed.ReadAsync(shard, slot, from, cancellation).ConfigureAwait(false))
                await WriteAsync(piece).ConfigureAwait(false);
        }
        catch (ChangeFeedException e)
        {
            var kind = (FeedStage)(e.IsTransient ? Transient : e.IsOfOtherHistory ? OtherHistory : Gap);
            await WriteAsync(new FeedPiece(new(kind), Encoding.UTF8.GetBytes(e.Message))).ConfigureAwait(false);
        }

        async Task WriteAsync(FeedPiece piece)
        {
            byte[] header = new byte[HeaderBytes];
            header[0] = (byte)piece.Position.Stage;
            BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(1), piece.Items.Length);
            BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(5), piece.Position.Lsn);
            BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(13), piece.Position.Term);
            BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(21), piece.Behind);
            await to.WriteAsync(header, cancellation).ConfigureAwait(false);
            await to.WriteAsync(piece.Items, cancellation).ConfigureAwait(false);
        }
    }

    private static async Task<FeedPiece> ReadPieceAsync(Stream from, CancellationToken cancellation)
    {
        byte[] header = new byte[HeaderBytes];
        await from.ReadExactlyAsync(header, cancellation).ConfigureAwait(false);
        byte[] items = new byte[BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(1))];
        await from.ReadExactlyAsync(items, cancellation).ConfigureAwait(false);
        return header[0] < Transient
            ? new FeedPiece(new((FeedStage)header[0], NumberAt(5), NumberAt(13)), items, NumberAt(21))
            : throw new ChangeFeedException(Encoding.UTF8.GetString(items), header[0] == Transient)
            {
                IsOfOtherHistory = header[0] == OtherHistory,
            };

        long NumberAt(int offset) => BinaryPrimitives.ReadInt64LittleEndian(header.AsSpan(offset));
    }

    private async IAsyncEnumerable<FeedPiece> ReadFromAsync(
        NodeView node, int shard, FeedPosition from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        string target = string.Create(CultureInfo.InvariantCulture,
            $"{FeedEndpoint.Path}{Uri.EscapeDataString(slot)}?shard={shard}&stage={(int)from.Stage}&lsn={from.Lsn}&term={from.Term}");
        using var client = peers.CreateClient(Patience);
        using var reply = await CheckedAsync(async () =>
            await client.GetAsync(peers.UrlOf(node, target), HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false))
            .ConfigureAwait(false);
        var body = await CheckedAsync(() => reply.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancellation)).ConfigureAwait(false);
        while (true) yield return await CheckedAsync(() => ReadPieceAsync(body, cancellation)).ConfigureAwait(false);

        async Task<T> CheckedAsync<T>(Func<Task<T>> step)
        {
            try
            {
                return await step().ConfigureAwait(false);
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                throw new ChangeFeedException($"shard {shard} cannot be read from {node.Name}: {e.Message}", isTransient: true);
            }
        }
    }
}
