using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Cluster.Actors.Slots.Changes;
using Cluster.Actors.Topology;
using Cluster.Server.Http;
using Cluster.Storage;

namespace Cluster.Server.Api.Slots;

/// <summary>The changes of the records after one LSN and through another. They are equal in an idle shard.</summary>
internal sealed record ChangePiece(long After, long Through, List<Change> Changes);

/// <summary>
/// Reads a shard's changes from the <see cref="ChangesEndpoint"/> of another node, over their link.
/// Invariant: changes are passed on only with the `upTo` line that follows them. So a broken stream splits no atomic write, and another
/// replica can continue after that LSN.
/// </summary>
internal sealed class RemoteChanges(RespServices resp, PeerClient peers)
{
    private const int ReadBytes = 64 << 10;

    /// <summary>Until the first line. It is longer than the other node waits for its own replica.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(45);

    /// <summary>The other nodes that have a replica of the shard, and are up.</summary>
    public static NodeView[] Sources(RespServices resp, int shard)
    {
        var topology = resp.Topology.Current;
        return
        [
            .. topology.Shards.Where(view => view.Shard == shard).SelectMany(view => view.Replicas)
                .Select(replica => topology.Find(replica.Node)).OfType<NodeView>()
                .Where(node => node.Id != resp.NodeId && node.Status == NodeStatus.Up),
        ];
    }

    /// <summary>Where to read the shard, in this order. Null is this node, which also says why there is no replica.</summary>
    public Queue<NodeView?> RoundOf(int shard)
    {
        var others = Sources(resp, shard);
        bool triesSelf = others is [] || resp.Backend!.Directory[shard].HasLocalReplica;
        return new(triesSelf ? others.Prepend<NodeView?>(null) : others);
    }

    /// <summary>Ends by cancellation or with a <see cref="ChangeFeedException"/>.</summary>
    /// <param name="database">Null for all.</param>
    public async IAsyncEnumerable<ChangePiece> ReadAsync(
        NodeView node, int shard, string slot, long after, int? database, [EnumeratorCancellation] CancellationToken cancellation)
    {
        string target = string.Create(CultureInfo.InvariantCulture,
            $"{ChangesEndpoint.Path}{Uri.EscapeDataString(slot)}?view=local&shard={shard}&after={after}&maxValue={int.MaxValue}"
            + $"&db={database?.ToString(CultureInfo.InvariantCulture) ?? "all"}");
        await using var lines = LinesAsync(node, target, cancellation).GetAsyncEnumerator(cancellation);
        for (List<Change> changes = []; ;)
        {
            var line = await NextAsync(node, lines, cancellation).ConfigureAwait(false);
            // This node's own topology must have the children, before anybody is sent to them.
            if (line.Children is not null)
                throw await resp.Backend!.Changes!.EndOfAsync(shard, new Lsn(after), cancellation).ConfigureAwait(false);
            if (line.Error is not null) throw new ChangeFeedException($"{node.Name}: {line.Error}", line.Transient ?? true);
            if (line.UpTo is not { } through)
            {
                changes.Add(line.ToChange());
                continue;
            }

            yield return new ChangePiece(after, through, changes);
            after = through;
            changes = [];
        }
    }

    private static async ValueTask<ChangeLine> NextAsync(NodeView node, IAsyncEnumerator<ChangeLine> lines, CancellationToken cancellation)
    {
        try
        {
            return await lines.MoveNextAsync().ConfigureAwait(false) ? lines.Current : throw new EndOfStreamException();
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new ChangeFeedException($"the changes cannot be read from {node.Name}: {e.Message}", isTransient: true);
        }
    }

    /// <summary>A refusal is one line too. Only its status says whether an older node's refusal is final.</summary>
    private async IAsyncEnumerable<ChangeLine> LinesAsync(
        NodeView node, string target, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var client = peers.CreateClient(Patience);
        using var reply = await client.GetAsync(peers.UrlOf(node, target), HttpCompletionOption.ResponseHeadersRead, cancellation)
            .ConfigureAwait(false);
        var body = await reply.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        await foreach (var bytes in SplitAsync(body, cancellation).ConfigureAwait(false))
        {
            var line = ChangeLine.Parse(bytes);
            yield return reply.StatusCode == HttpStatusCode.Conflict ? line with { Transient = false } : line;
        }
    }

    /// <summary>
    /// Each line is valid until the next. A streaming JSON reader would scan a large value from its start again for each piece of it.
    /// </summary>
    private static async IAsyncEnumerable<ReadOnlySequence<byte>> SplitAsync(
        Stream body, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var pipe = PipeReader.Create(body, new StreamPipeReaderOptions(bufferSize: ReadBytes));
        try
        {
            for (long searched = 0; ;)
            {
                var read = await pipe.ReadAsync(cancellation).ConfigureAwait(false);
                var rest = read.Buffer;
                while (rest.Slice(searched).PositionOf((byte)'\n') is { } end)
                {
                    yield return rest.Slice(0, end);
                    rest = rest.Slice(end).Slice(1);
                    searched = 0;
                }

                if (read.IsCompleted) yield break;
                searched = rest.Length;
                pipe.AdvanceTo(rest.Start, rest.End);
            }
        }
        finally
        {
            await pipe.CompleteAsync().ConfigureAwait(false);
        }
    }
}
