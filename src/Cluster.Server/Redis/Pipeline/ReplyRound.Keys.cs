using System.Buffers.Binary;
using System.Diagnostics;
using Cluster.Commands.Placement;

namespace Cluster.Server.Redis.Pipeline;

// KEYS, DBSIZE and RANDOMKEY. KEYS is a series of scans, which the connection's writer runs. No shard waits for it.
internal sealed partial class ReplyRound
{
    private const int KeysPerScan = 10_000;

    private KeyListing? _listing;
    private Func<int, bool>? _isCounted;

    private sealed record KeyListing(int Database, byte[] Pattern, int[] Shards, TimeSpan TimeMax, int? Slot, long? Most);

    /// <summary>Ends the round, so that no later command of the connection runs before the last scan.</summary>
    /// <param name="most">The most names to return. Null returns their number instead.</param>
    public void AddKeys(
        int database, ReadOnlySpan<byte> pattern, int[] shards, TimeSpan timeMax, int? slot = null, long? most = long.MaxValue)
    {
        _listing = new KeyListing(database, pattern.ToArray(), shards, timeMax, slot, most);
        ArgumentBytes += pattern.Length;
        _plans.Add(new Plan(PlanKind.Keys, 0, 0));
        SealForStreaming();
    }

    /// <param name="isCounted">Chooses the shards of a recount, or null for all.</param>
    public void EndCount(Func<int, bool>? isCounted)
    {
        _isCounted = isCounted;
        EndParts(PlanKind.Count);
    }

    /// <summary>The parts are each shard's count and its random key, in turn.</summary>
    public void EndRandomKey() => EndParts(PlanKind.RandomKey);

    /// <summary>A shard's chance is its share of the keys.</summary>
    private void WriteRandomKey(ref RespOutput output, ReadOnlySpan<Part> parts)
    {
        long total = 0;
        int picked = -1;
        for (int i = 0; i < parts.Length; i += 2)
        {
            if (_batches[parts[i + 1].Batch].ReplyBytes(parts[i + 1].Index) is [(byte)'_', ..] or [_, (byte)'-', ..]) continue;
            long keys = Math.Max(1, _batches[parts[i].Batch].ReplyTo(parts[i].Index).Integer);
            if (Random.Shared.NextInt64(total += keys) < keys) picked = i + 1;
        }

        if (picked < 0) output.Nil();
        else WriteOne(ref output, _batches[parts[picked].Batch], parts[picked].Index);
    }

    private async ValueTask StreamKeysAsync(ReplySink sink, KeyListing listing)
    {
        var found = new FoundKeys(this);
        long began = Stopwatch.GetTimestamp();
        for (var shards = new Queue<int>(listing.Shards); shards.TryDequeue(out int shard);)
        {
            found.BeginShard();
            for (ScanCursor? cursor = default(ScanCursor); cursor is not null && found.Error is null && !sink.IsClosed;)
            {
                var batch = CommandBatch.Rent();
                (batch.Owner, batch.Database) = (this, listing.Database);
                batch.AddScan(cursor.Value, KeysPerScan, listing.Pattern is [(byte)'*'] ? default : listing.Pattern);
                await RunAloneAsync(shard, batch).ConfigureAwait(false);
                cursor = found.Add(batch, cursor.Value, listing);
                Free(batch);
                batch.Release();
                if (_router!.Map is var map && !map.Is(shard, ShardLife.Serving))
                {
                    // A child may have keys of a parent that is listed already.
                    (found, cursor, shards) = (new FoundKeys(this), null, new(ShardsOf(map, listing.Database, listing.Slot)));
                }

                if (cursor is not null && Stopwatch.GetElapsedTime(began) > listing.TimeMax)
                    found.Error ??= "ERR there are too many keys for KEYS: use SCAN"u8.ToArray();
            }
        }

        if (sink.IsClosed) return;
        var output = new RespOutput(sink.Buffer, Protocol);
        if (found.Error is not null) output.Error(found.Error);
        else if (listing.Most is null) output.Integer(found.Count);
        else output.ArrayHeader(found.Count);
        output.Flush();
        for (int i = 0; found.Error is null && i < found.Chunks.Count && !sink.IsClosed; i++)
            await sink.WriteAsync(found.Chunks[i]).ConfigureAwait(false);
    }

    /// <summary>A child may have keys of one parent that has counted them, and of one that has not.</summary>
    private async ValueTask RecountAsync(Plan plan)
    {
        var first = PartOf(plan, 0);
        var (map, counts) = (_router!.Map, _batches[first.Batch]);
        if (Enumerable.Range(0, plan.Count).All(i => map.Is(_shards[PartOf(plan, i).Batch], ShardLife.Serving))) return;
        // The counts of shards that still serve stay.
        List<int> asked = [];
        for (int i = 0; i < plan.Count; i++)
        {
            var part = PartOf(plan, i);
            if (map.Is(_shards[part.Batch], ShardLife.Serving)) asked.Add(_shards[part.Batch]);
            else _batches[part.Batch].SetInteger(part.Index, 0);
        }

        if (counts.ReplyTo(first.Index).Kind != ReplyKind.Integer) return;
        foreach (int shard in ShardsOf(map, counts[first.Index].Database, slot: null).Except(asked))
        {
            if (_isCounted?.Invoke(shard) == false) continue;
            var batch = CommandBatch.Rent();
            (batch.Owner, batch.Database) = (this, counts[first.Index].Database);
            batch.Add(CommandKind.Count);
            await RunAloneAsync(shard, batch).ConfigureAwait(false);
            bool isCounted = batch.ReplyTo(0).Kind == ReplyKind.Integer;
            if (isCounted) counts.SetInteger(first.Index, counts.ReplyTo(first.Index).Integer + batch.ReplyTo(0).Integer);
            else counts.CopyReply(first.Index, batch, 0);
            Free(batch);
            batch.Release();
            if (!isCounted) return;
        }
    }

    private static IEnumerable<int> ShardsOf(ShardMap map, int database, int? slot) =>
        slot is { } only ? [map.ShardOf(database, only)] : map.Serving.Where(shard => map[shard].Keys.Has(database));

    private async ValueTask RunAloneAsync(int shard, CommandBatch batch)
    {
        _pending = 1;
        if (!_router!.Resubmit(shard, batch)) Refuse(batch, ShardQueue.FullError);
        while (!IsComplete) await lane.Completed.WaitAsync().ConfigureAwait(false);
    }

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
            for (var names = reply[ScanHeaderBytes..]; Count != listing.Most && filter.TryTake(ref names, out var name); Count++)
                if (listing.Most is not null) output.Bulk(name);
            output.Flush();
            if (_encoded.Length > 0) Chunks.Add(_encoded.Span.ToArray());
            round.Charge(_encoded.Length);
            if ((_bytes += _encoded.Length) > ReplyBuffer.BytesMax) Error = "ERR the reply is larger than 65 MiB: use SCAN"u8.ToArray();
            return position == 0 || Count == listing.Most ? null : new ScanCursor(position, epoch, Shard: 0);
        }
    }
}
