using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>
/// Uploads sealed segments, strictly in order within a shard. A failed segment is retried until it is stored, and no later one counts as
/// archived before then. One round at a time.
/// </summary>
internal sealed class SegmentUploader(UploadContext context, int segmentsPerRound) : IDisposable
{
    private readonly Dictionary<ShardProgress, PackedObject> _packed = [];
    private int _turn;

    /// <summary>Returns true if another round should start immediately. Blocks on the disk.</summary>
    public async Task<bool> RunAsync(IReadOnlyList<ShardProgress> shards, CancellationToken cancellation)
    {
        foreach (var (shard, packed) in _packed.Where(item => !shards.Contains(item.Key)).ToList())
        {
            packed.Dispose();
            _packed.Remove(shard);
        }

        var left = segmentsPerRound;
        _turn++;
        for (var i = 0; i < shards.Count; i++)
        {
            var shard = shards[(i + _turn) % shards.Count];
            while (left > 0 && await NextAsync(shard, cancellation).ConfigureAwait(false))
                left--;
        }

        return left == 0;
    }

    public void Dispose()
    {
        foreach (var packed in _packed.Values)
            packed.Dispose();
        _packed.Clear();
    }

    private async Task<bool> NextAsync(ShardProgress shard, CancellationToken cancellation)
    {
        try
        {
            if (!_packed.TryGetValue(shard, out var packed))
            {
                using var segment = shard.Source.OpenSealed(shard.Segments);

                // Never upload past a hole. The next round detects it too and starts a new chain.
                if (segment is null || segment.First > shard.Head.Lsn.Next)
                    return false;
                _packed[shard] = packed = Pack(shard, segment);
            }

            context.CheckLease();
            await packed.PutAsync(context.Store, context.Root.Path, context.Retries, cancellation).ConfigureAwait(false);
            await packed.ReadBackAsync(context.Store, context.Root.Path, context.Retries, cancellation).ConfigureAwait(false);
            var range = packed.Value.Ranges[0];
            shard.Confirmed(packed.Value, new LogPoint(range.Last, range.Marks[^1].Digest, range.Terms[^1].Term), range);
            shard.Problem = null;
            context.Counters.Stored(ArchiveObjectKind.Segment, packed.Value.StoredBytes);
            _packed.Remove(shard);
            packed.Dispose();
            return true;
        }
        catch (StorageException error) when (error is not ObjectStoreException)
        {
            // Only this shard is affected. The others continue, and this one is retried in the next round.
            shard.Problem = error.Message;
            context.Counters.Failed();
            return false;
        }
    }

    /// <summary>Verifies every checksum and the digest chain before anything is uploaded.</summary>
    private PackedObject Pack(ShardProgress shard, SealedSource segment)
    {
        var name = ArchiveNames.Segment(shard.Source.Shard, shard.Source.Term, segment.First, segment.Last, context.Encoding);
        name = ArchiveNames.InBranch(name, shard.Source.Branch);
        ArchiveRange range;
        using (var content = segment.Open())
            range = RangeScan.Read(content, segment.Bytes, segment.Last, context.Root.Cluster, 0, name, shard.SnapshotEnds);
        range = range with { Branch = shard.Source.Branch, IsSteady = true };
        using var plain = segment.Open();
        var (file, stored, path) = context.UploadSpool.Encode(plain, name, context.Encoding, context.Recipients);
        return new PackedObject(context.Describe(ArchiveObjectKind.Segment, name, [file], [range]), stored, path);
    }
}
