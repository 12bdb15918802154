using Cluster.Platform.Memory;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>
/// Uploads the records committed since the last round, as one object for all shards that this node leads. One round at a time.
/// A crash, or an upload with an unknown outcome, leaves at most one untracked object. It holds committed records under a sequence number
/// that is never reused. It chains like any other tail, and retention eventually deletes it.
/// </summary>
internal sealed class TailUploader(UploadContext context, TailKeeper keeper)
{
    /// <summary>The uncompressed size limit of a tail.</summary>
    private const long BytesMax = 16 << 20;

    /// <summary>With less memory for work, tails are built in files. In memory they keep up to four times their limit.</summary>
    private const long WorkBytesMin = 16 * BytesMax;

    /// <summary>The upload interval while the shards write only time records.</summary>
    private static readonly TimeSpan QuietInterval = TimeSpan.FromSeconds(10);

    private readonly MemoryStream _plain = new();
    private readonly MemoryStream _stored = new();
    private long _lastRound;
    private int _turn;

    /// <summary>The last timestamp in the newest tail that does more than mark time, in µs since 1970; or 0. Any thread.</summary>
    public long ChangedAt { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Returns true if another round should start immediately. May block on the disk, so never call it on a dispatcher.</summary>
    /// <param name="isTimeWanted">Records that only mark time do not wait for others.</param>
    public async Task<bool> RunAsync(IReadOnlyList<ShardProgress> shards, bool isTimeWanted, CancellationToken cancellation)
    {
        if (!IsDue(shards, isTimeWanted, out var oldest))
            return false;
        context.CheckLease();
        using var scratch = MemoryBudget.OfProcess.Plan.WorkBytesMin < WorkBytesMin ? context.UploadSpool.Scratch() : null;
        var plain = (Stream?)scratch ?? _plain;
        var parts = Gather(shards, plain, out var more);
        if (parts.Count == 0)
            return false;

        var name = ArchiveNames.Tail(context.Node, context.NextTailSequence(), context.Encoding);
        var (file, content, path) = Encode(plain, name);
        file = file with { IsInline = file.Bytes <= context.InlineBytesMax };
        var value = context.Describe(ArchiveObjectKind.Tail, name, [file], parts.ConvertAll(static part => part.Range));
        using var packed = new PackedObject(value, content, path);
        await packed.PutAsync(context.Store, context.Root.Path, context.Retries, cancellation).ConfigureAwait(false);

        _lastRound = context.Time.GetTimestamp();
        foreach (var (shard, from, end, range) in parts)
            shard.TailStored(from, end, range);
        keeper.Add(value, parts.ConvertAll(static part => part.Shard));
        context.Counters.Stored(ArchiveObjectKind.Tail, file.Bytes);
        if (oldest is not { } written)
            return more;
        context.Counters.Lag(context.Now - written);
        ChangedAt = parts.Max(static part => part.Range.LastTime);
        return more;
    }

    private (ArchiveFile File, ObjectContent Content, string? Path) Encode(Stream plain, string name)
    {
        plain.Position = 0;
        if (plain != _plain)
            return context.UploadSpool.Encode(plain, name, context.Encoding, context.Recipients);
        _stored.SetLength(0);
        var file = ArchiveContent.Encode(plain, _stored, name, context.Encoding, context.Recipients);
        return (file, ObjectContent.FromBuffer(_stored.GetBuffer(), (int)_stored.Length, Convert.FromHexString(file.Sha256)), null);
    }

    /// <param name="oldest">The timestamp of the oldest unarchived record that does more than mark time, in µs since 1970; or null.</param>
    private bool IsDue(IReadOnlyList<ShardProgress> shards, bool isTimeWanted, out long? oldest)
    {
        var (waits, owes) = (false, false);
        oldest = null;
        foreach (var shard in shards)
        {
            if (shard.Source.Committed <= shard.Next.Lsn)
                continue;
            waits = true;
            owes |= shard.NeedsSnapshotLink;
            if (NewsOf(shard) is { } news)
                oldest = Math.Min(oldest ?? news, news);
        }

        var hasWaited = _lastRound == 0 || context.Time.GetElapsedTime(_lastRound) >= QuietInterval;
        return owes || oldest is not null || (waits && (isTimeWanted || hasWaited));
    }

    private long? NewsOf(ShardProgress shard)
    {
        try
        {
            return shard.Source.FirstChangeTimeAfter(shard.Head.Lsn);
        }
        catch (StorageException error)
        {
            Failed(shard, error);
            return null;
        }
    }

    /// <summary>Fails only this shard. The others continue, and this one is retried in the next round.</summary>
    private void Failed(ShardProgress shard, StorageException error)
    {
        shard.TailProblem = error.Message;
        context.Counters.Failed();
    }

    private List<(ShardProgress Shard, LogPoint From, LogPoint End, ArchiveRange Range)> Gather(IReadOnlyList<ShardProgress> shards,
        Stream plain, out bool more)
    {
        var parts = new List<(ShardProgress, LogPoint, LogPoint, ArchiveRange)>();
        more = false;
        plain.SetLength(0);

        // Rotate the first shard, so that a busy one cannot starve the others.
        _turn++;
        for (var i = 0; i < shards.Count; i++)
        {
            var shard = shards[(i + _turn) % shards.Count];
            var (from, committed) = (shard.Next, shard.Source.Committed);
            if (committed <= from.Lsn)
                continue;
            if (plain.Length >= BytesMax)
            {
                more = true;
                break;
            }

            var offset = plain.Length;
            try
            {
                var range = shard.Source.CopyTo(
                    plain, offset, from, committed, BytesMax - offset, context.Stamp(), shard.SnapshotEnds, out var end);
                parts.Add((shard, from, end, range));
                more |= end.Lsn < committed;
                shard.TailProblem = null;
            }
            catch (StorageException error)
            {
                plain.SetLength(offset);
                Failed(shard, error);
            }
        }

        return parts;
    }
}
