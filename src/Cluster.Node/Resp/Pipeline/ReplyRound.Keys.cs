using System.Buffers.Binary;
using System.Diagnostics;
using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

// KEYS and RANDOMKEY. KEYS is a series of scans, which the connection's writer runs. No shard waits for it.
internal sealed partial class ReplyRound
{
    private const int KeysPerScan = 10_000;

    private KeyListing? _listing;

    private sealed record KeyListing(byte[] Pattern, int[] Shards, TimeSpan TimeMax);

    /// <summary>Such a round must be streamed.</summary>
    public bool ListsKeys => _listing is not null;

    /// <summary>Ends the round, so that no later command of the connection runs before the last scan.</summary>
    public void AddKeys(ReadOnlySpan<byte> pattern, int[] shards, TimeSpan timeMax)
    {
        _listing = new KeyListing(pattern.ToArray(), shards, timeMax);
        ArgumentBytes += pattern.Length;
        _plans.Add(new Plan(PlanKind.Keys, 0, 0));
        SealUntilAnswered();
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
        foreach (int shard in listing.Shards)
        {
            found.BeginShard();
            for (ScanCursor? cursor = default(ScanCursor); cursor is not null && found.Error is null && !sink.IsClosed;)
            {
                var batch = CommandBatch.Rent();
                batch.Owner = this;
                batch.AddScan(cursor.Value, KeysPerScan, listing.Pattern is [(byte)'*'] ? default : listing.Pattern);
                _pending = 1;
                if (!_router!.QueueOf(shard).Submit(batch)) Refuse(batch, ShardQueue.FullError);
                while (!IsComplete) await lane.Completed.WaitAsync().ConfigureAwait(false);
                cursor = found.Add(batch, cursor.Value, emptyNameOnly: listing.Pattern.Length == 0);
                Free(batch);
                batch.Release();
                if (cursor is not null && Stopwatch.GetElapsedTime(began) > listing.TimeMax)
                    found.Error ??= "ERR there are too many keys for KEYS: use SCAN"u8.ToArray();
            }
        }

        if (sink.IsClosed) return;
        var output = new RespOutput(sink.Buffer, Protocol);
        if (found.Error is null) output.ArrayHeader(found.Count);
        else output.Error(found.Error);
        output.Flush();
        for (int i = 0; found.Error is null && i < found.Chunks.Count && !sink.IsClosed; i++)
            await sink.WriteAsync(found.Chunks[i]).ConfigureAwait(false);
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
        public ScanCursor? Add(CommandBatch batch, ScanCursor from, bool emptyNameOnly)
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
            var keys = emptyNameOnly ? EmptyNameIn(reply[ScanHeaderBytes..]) : reply[ScanHeaderBytes..];
            for (; !keys.IsEmpty; keys = keys[KeyBytes(keys)..], Count++) output.Bulk(keys[sizeof(int)..KeyBytes(keys)]);
            output.Flush();
            if (_encoded.Length > 0) Chunks.Add(_encoded.Span.ToArray());
            round.Charge(_encoded.Length);
            if ((_bytes += _encoded.Length) > ReplyBuffer.BytesMax) Error = "ERR the reply is larger than 65 MiB: use SCAN"u8.ToArray();
            return position == 0 ? null : new ScanCursor(position, epoch, Shard: 0);
        }
    }
}
