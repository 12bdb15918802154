using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using Cluster.Commands.Execution;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// KEYS and DBSIZE over all shards. KEYS is a series of scans that the connection's writer runs, because one command that listed all keys
/// would hold up its shard.
/// </summary>
internal sealed class ShardListing(ReplyRound round)
{
    private const int KeysPerScan = 10_000;

    private ReplyPlan Plan => round.Plan;

    public async ValueTask ListAsync(ReplySink sink, KeyListing listing)
    {
        var found = new FoundKeys(round);
        long began = Stopwatch.GetTimestamp();
        for (var shards = new Queue<int>(listing.Shards); shards.TryDequeue(out int shard);)
        {
            found.BeginShard();
            for (ScanCursor? cursor = default(ScanCursor); cursor is not null && found.Error is null && !sink.IsClosed;)
            {
                var batch = CommandBatch.Rent();
                batch.Database = listing.Database;
                batch.Arguments.AddScan(cursor.Value, KeysPerScan, listing.Pattern is [(byte)'*'] ? default : listing.Pattern);
                await round.RunAloneAsync(shard, batch).ConfigureAwait(false);
                cursor = found.Add(batch, cursor.Value, listing);
                round.Free(batch);
                batch.Release();
                if (round.Router!.Map is var map && !map.Is(shard, ShardLife.Serving))
                {
                    // A child may have keys of a parent that is listed already.
                    (found, cursor, shards) = (new FoundKeys(round), null, new(ShardsOf(map, listing.Database, listing.Slot)));
                }

                if (cursor is not null && Stopwatch.GetElapsedTime(began) > listing.TimeMax)
                    found.Error ??= "ERR there are too many keys for KEYS: use SCAN"u8.ToArray();
            }
        }

        if (sink.IsClosed) return;
        var output = new RespOutput(sink.Buffer, Plan.Protocol);
        if (found.Error is not null) output.Error(found.Error);
        else if (listing.Most is null) output.Integer(found.Count);
        else output.ArrayHeader(found.Count);
        output.Flush();
        for (int i = 0; found.Error is null && i < found.Chunks.Count && !sink.IsClosed; i++)
            await sink.WriteAsync(found.Chunks[i]).ConfigureAwait(false);
    }

    /// <summary>A child may have keys of one parent that has counted them, and of one that has not.</summary>
    public async ValueTask RecountAsync(PlannedReply planned)
    {
        var first = Plan.PartOf(planned, 0);
        var (map, counts) = (round.Router!.Map, round.Batch(first.Batch));
        if (Enumerable.Range(0, planned.Count).All(i => map.Is(round.ShardOf(Plan.PartOf(planned, i).Batch), ShardLife.Serving))) return;
        // The counts of shards that still serve stay.
        List<int> asked = [];
        for (int i = 0; i < planned.Count; i++)
        {
            var part = Plan.PartOf(planned, i);
            if (map.Is(round.ShardOf(part.Batch), ShardLife.Serving)) asked.Add(round.ShardOf(part.Batch));
            else round.Batch(part.Batch).Replies.SetInteger(part.Index, 0);
        }

        if (counts.ReplyTo(first.Index).Kind != ReplyKind.Integer) return;
        foreach (int shard in ShardsOf(map, counts[first.Index].Database, slot: null).Except(asked))
        {
            if (Plan.IsCounted?.Invoke(shard) == false) continue;
            var batch = CommandBatch.Rent();
            batch.Database = counts[first.Index].Database;
            batch.Add(CommandKind.Count);
            await round.RunAloneAsync(shard, batch).ConfigureAwait(false);
            bool isCounted = batch.ReplyTo(0).Kind == ReplyKind.Integer;
            if (isCounted) counts.Replies.SetInteger(first.Index, counts.ReplyTo(first.Index).Integer + batch.ReplyTo(0).Integer);
            else counts.Replies.CopyReply(first.Index, batch, 0);
            round.Free(batch);
            batch.Release();
            if (!isCounted) return;
        }
    }

    private static IEnumerable<int> ShardsOf(ShardMap map, int database, int? slot) =>
        slot is { } only ? [map.ShardOf(database, only)] : map.Serving.Where(shard => map[shard].Keys.Has(database));

    /// <summary>The elements of a reply to KEYS. They count as memory of the round.</summary>
    private sealed class FoundKeys(ReplyRound round)
    {
        private readonly ByteBuffer _encoded = new();
        private (int Chunks, long Count) _beforeShard;
        private long _bytes;

        public List<byte[]> Chunks { get; } = [];

        public long Count { get; private set; }

        public byte[]? Error { get; set; }

        public void BeginShard() => _beforeShard = (Chunks.Count, Count);

        /// <summary>Takes the reply of a scan. Returns the next cursor, or null after the shard's last key.</summary>
        public ScanCursor? Add(CommandBatch batch, ScanCursor from, KeyListing listing)
        {
            var reply = batch.ReplyBytes(0);
            if (batch.ReplyTo(0).Kind != ReplyKind.Bulk)
            {
                Error = reply.ToArray();
                return null;
            }

            uint position = BinaryPrimitives.ReadUInt32LittleEndian(reply);
            int epoch = BinaryPrimitives.ReadInt32LittleEndian(reply[4..]);
            if (epoch != from.Epoch)
            {
                // Another replica has started the shard again.
                Chunks.RemoveRange(_beforeShard.Chunks, Chunks.Count - _beforeShard.Chunks);
                Count = _beforeShard.Count;
            }

            _encoded.Clear();
            var output = new RespOutput(_encoded, protocol: 2);
            var filter = new NameFilter(listing.Pattern.Length == 0, listing.Slot);
            var names = reply[ReplyWriter.ScanHeaderBytes..];
            for (; Count != listing.Most && filter.TryTake(ref names, out var name); Count++)
                if (listing.Most is not null) output.Bulk(name);
            output.Flush();
            if (_encoded.Length > 0) Chunks.Add(_encoded.Span.ToArray());
            round.Charge(_encoded.Length);
            if ((_bytes += _encoded.Length) > ReplyBuffer.BytesMax) Error = "ERR the reply is larger than 65 MiB: use SCAN"u8.ToArray();
            return position == 0 || Count == listing.Most ? null : new ScanCursor(position, epoch, Shard: 0);
        }
    }
}
