namespace Cluster.Archive.Upload;

/// <summary>
/// Manages the tails that this process uploaded. Deletes those superseded by verified segments or merged tails. Merges the rest, so that a
/// restore reads one object per minute instead of two per second. The archive stays complete at every step: a merged tail is stored and
/// read back before its parts are deleted.
/// </summary>
internal sealed class TailKeeper(UploadContext context)
{
    /// <summary>The uncompressed size limit of a merged tail. Larger runs wait for their segment.</summary>
    private const long MergedBytesMax = 64 << 20;

    /// <summary>Beyond this count, tails of shards that this node no longer leads are left to retention.</summary>
    private const int KeptMax = 4096;

    private readonly Lock _lock = new();
    private readonly List<Tail> _tails = [];

    private sealed record Tail(ArchiveObject Object, IReadOnlyList<ShardProgress> Shards, bool Merged);

    public int Count
    {
        get
        {
            lock (_lock)
                return _tails.Count;
        }
    }

    public void Add(ArchiveObject value, IReadOnlyList<ShardProgress> shards, bool merged = false)
    {
        lock (_lock)
        {
            _tails.Add(new Tail(value, shards, merged));
            if (_tails.Count > KeptMax)
                _tails.RemoveAt(0);
        }
    }

    /// <summary>Leaves a shard's tails to retention, because the objects thought to supersede them are missing.</summary>
    public void Forget(ShardProgress shard)
    {
        lock (_lock)
            _tails.RemoveAll(tail => tail.Shards.Contains(shard));
    }

    /// <summary>Deletes superseded tails. One call at a time, like <see cref="MergeAsync"/>.</summary>
    public async Task DeleteSupersededAsync(CancellationToken cancellation)
    {
        var tails = Snapshot();
        var through = new Dictionary<(ShardProgress, bool), Lsn>();
        foreach (var shard in tails.SelectMany(static tail => tail.Shards).Distinct())
        {
            through[(shard, false)] = shard.SupersededThrough(merged: false);
            through[(shard, true)] = shard.SupersededThrough(merged: true);
        }

        foreach (var tail in tails)
        {
            if (!tail.Shards.All(shard => RangeOf(tail.Object, shard).Last <= through[(shard, tail.Merged)]))
                continue;
            await context.DeleteAsync(tail.Object, cancellation).ConfigureAwait(false);
            lock (_lock)
                _tails.Remove(tail);
            foreach (var shard in tail.Shards)
                shard.Gone(tail.Object);
        }

        TrimShards();
    }

    /// <summary>
    /// Merges the last minute's tails of the shards that this node still leads. Reads the records from the log, because the node cannot
    /// decrypt its uploads.
    /// </summary>
    public async Task MergeAsync(IReadOnlySet<ShardProgress> led, CancellationToken cancellation)
    {
        var tails = new List<Tail>();
        long bytes = 0;
        foreach (var tail in Snapshot())
        {
            if (tail.Merged || !tail.Shards.All(led.Contains))
                continue;
            bytes += tail.Object.PlainBytes;
            if (bytes > MergedBytesMax)
                break;
            tails.Add(tail);
        }

        if (tails.Count < 2)
            return;
        context.CheckLease();
        using var plain = context.UploadSpool.Scratch();
        var shards = new List<ShardProgress>();
        var ranges = new List<ArchiveRange>();
        var ends = new List<LogPoint>();
        foreach (var shard in tails.SelectMany(static tail => tail.Shards).Distinct())
        {
            var (from, through) = Span(tails, shard);
            if (through <= from.Lsn)
                continue;
            shards.Add(shard);
            ranges.Add(shard.Source.CopyTo(plain, plain.Length, from, through, long.MaxValue, context.Stamp(),
                shard.SnapshotEnds, out var end));
            ends.Add(end);
            plain.Flush();
        }

        if (shards.Count == 0)
            return;
        plain.Position = 0;
        var name = ArchiveNames.Tail(context.Node, context.NextTailSequence(), context.Encoding);
        var (file, content, path) = context.UploadSpool.Encode(plain, name, context.Encoding, context.Recipients);
        using var packed = new PackedObject(context.Describe(ArchiveObjectKind.Tail, name, [file], ranges), content, path);
        await packed.PutAsync(context.Store, context.Root.Path, context.Retries, cancellation).ConfigureAwait(false);
        await packed.ReadBackAsync(context.Store, context.Root.Path, context.Retries, cancellation).ConfigureAwait(false);
        for (var i = 0; i < shards.Count; i++)
            shards[i].Confirmed(packed.Value, ends[i], ranges[i]);
        Add(packed.Value, shards, merged: true);
        context.Counters.Stored(ArchiveObjectKind.Tail, file.Bytes, merged: true);
    }

    /// <summary>
    /// The range of a shard that the adjacent or overlapping tails cover. Excludes archived segments, which the log may have released.
    /// </summary>
    private static (LogPoint From, Lsn Through) Span(List<Tail> tails, ShardProgress shard)
    {
        ArchiveRange? first = null;
        var through = Lsn.None;
        foreach (var tail in tails)
        {
            if (!tail.Shards.Contains(shard))
                continue;
            var range = RangeOf(tail.Object, shard);
            first = first is null || range.First < first.First ? range : first;
            through = Lsn.Max(through, range.Last);
        }

        var from = new LogPoint(first!.First - 1, first.Marks[0].Digest, first.TermBefore);
        return (shard.Segments > from.Lsn && shard.Source.PointAt(shard.Segments) is { } later ? later : from, through);
    }

    private static ArchiveRange RangeOf(ArchiveObject value, ShardProgress shard) =>
        value.Ranges.First(range => range.Shard == shard.Source.Shard);

    private List<Tail> Snapshot()
    {
        lock (_lock)
            return [.. _tails];
    }

    private void TrimShards()
    {
        var oldest = new Dictionary<ShardProgress, Lsn>();
        foreach (var tail in Snapshot())
        {
            foreach (var shard in tail.Shards)
            {
                var first = RangeOf(tail.Object, shard).First;
                oldest[shard] = oldest.TryGetValue(shard, out var known) ? Lsn.Min(known, first) : first;
            }
        }

        foreach (var (shard, first) in oldest)
            shard.Trim(first);
    }
}
