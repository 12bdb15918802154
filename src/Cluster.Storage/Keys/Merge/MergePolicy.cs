using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Chooses what to merge, based on estimates. Every plan makes progress: it removes dead bytes, or it rewrites an old file so that
/// tombstones can later be dropped. A file is clean of a tombstone's key once it has been written after that tombstone.
/// </summary>
internal sealed class MergePolicy(MergeOptions options, ShardLog log, KeyState state, TimeProvider time, SpaceGuard? space, LogRest rest)
{
    /// <summary>A data file smaller than the target size divided by this is included in its neighbours' merge.</summary>
    private const int SmallShare = 4;

    /// <summary>One merge takes at most the mergeable or the kept log divided by this, but at least one segment.</summary>
    private const int LogShare = 4;

    /// <summary>A merge waits only while this many portions fit above the low watermark. Otherwise its garbage could stop writes.</summary>
    private const int AmplePortions = 8;

    /// <summary>A merge waits for the log of this many seconds.</summary>
    private const int GatheredSeconds = 10;

    /// <summary>Bounds the log that an opening reads without hints, in sizes of a data file.</summary>
    private const int ShortLivedFilesMax = 3;

    /// <summary>Even a full disk is no reason to merge for less.</summary>
    private const int ShortageBytes = 256 << 10;

    /// <summary>A log at rest ends its segments early for this much garbage. Otherwise that would stay until clients write again.</summary>
    private const int RestingBytes = 32 << 20;

    /// <summary>How long the computed pressure is cached.</summary>
    public static readonly TimeSpan Fresh = TimeSpan.FromMilliseconds(200);

    private readonly WriteRate _rate = new(time);
    private long _measuredAt;
    private long _shortLivedUntil = long.MinValue;
    private double _pressure;

    /// <summary>The last plan did not fit on the disk. The one with the least output comes next, and frees space for the others.</summary>
    public bool IsShortOfSpace { get; set; }

    /// <summary>A merge of the log that begins at or below this LSN takes all data files (<see cref="MergeJob.NeedsOlder"/>).</summary>
    public Lsn TakesAllFilesThrough { get; set; }

    /// <summary>A merge waits for more of the log or for a pause of the writes.</summary>
    public bool IsPostponed { get; private set; }

    /// <summary>The whole log is short, and merges replace it within seconds. Hints for it would be wasted. Any thread.</summary>
    public bool IsLogShortLived => time.GetTimestamp() < Volatile.Read(ref _shortLivedUntil);

    /// <summary>
    /// The active segment and the newest sealed one are never released, and one of them is worth it. After mere overwrites it is not: the
    /// newest values would leave the log's buffer at each pause, and their next reads would go to a file. Any thread.
    /// </summary>
    public bool HasGarbageAtEnd => (log.Shortage is not null || (rest.IsResting && Usage.HasShrunk))
        && log.Segments.TakeLast(2).Any(segment =>
            DeadBytes(segment) > Math.Max(log.Shortage is null ? RestingBytes : ShortageBytes, GarbageMax * segment.WrittenBytes));

    private FileUsage Usage => state.Directory.Usage!;

    /// <summary>While writes wait for space, much less garbage is worth a merge.</summary>
    private double GarbageMax => space?.Shortage is null ? options.Ratio : options.Ratio / 4;

    /// <summary>At rest, no further log will make a remainder large enough.</summary>
    private long MinBytes => Math.Min(
        options.MinBytes,
        space?.Shortage is not null ? ShortageBytes : rest.IsResting ? Math.Max(RestingBytes, options.MinBytes / 2) : long.MaxValue);

    /// <summary>
    /// The dead fraction of the mergeable bytes, a measure of urgency. Refreshed periodically, because writes continue during a merge.
    /// </summary>
    public double Pressure(Lsn limit)
    {
        if (time.GetElapsedTime(_measuredAt) > Fresh)
            Choose(limit);
        return _pressure;
    }

    /// <summary>
    /// Plans the next merge without acquiring its files; null if none is worthwhile. <paramref name="limit"/> is the last record that may
    /// be merged and released.
    /// </summary>
    public MergePlan? Choose(Lsn limit)
    {
        var live = state.DataFiles.Current;
        var merged = state.Manifest?.MergedThrough ?? Lsn.None;
        var candidates = 0;
        long logBytes = 0;
        double logDead = 0;
        var segments = log.Segments;
        var first = 0;
        while (first < segments.Length && segments[first].Last <= merged)
            first++;
        for (var i = first; i < segments.Length && segments[i].IsSealed && segments[i].Last <= limit; i++)
        {
            if (segments[i].Checked.IsDamaged)
                break;
            candidates++;
            logBytes += segments[i].WrittenBytes;
            logDead += DeadBytes(segments[i]);
        }

        long dataBytes = 0;
        double dataDead = 0, tombstones = 0;
        foreach (var file in live)
        {
            dataBytes += file.Info.Bytes;
            dataDead += DeadBytes(file);
            tombstones += TombstoneBytes(file);
        }

        _measuredAt = time.GetTimestamp();
        var logRatio = Ratio(logDead, logBytes);
        var dataRatio = Ratio(dataDead + tombstones, dataBytes);
        var keptBytes = BytesOf(segments.AsSpan(first + candidates));
        var rate = _rate.Measure(log.WrittenBytes);
        var gathered = Portion(GatheredSeconds * rate);
        var portion = Math.Max(Portion(keptBytes / LogShare), gathered);
        if (BytesOf(segments) > ShortLivedFilesMax * options.FileBytes)
            Volatile.Write(ref _shortLivedUntil, long.MinValue);
        else if (logRatio > GarbageMax && gathered >= options.FileBytes)
            Volatile.Write(ref _shortLivedUntil, _measuredAt + (GatheredSeconds / 2 * time.TimestampFrequency));
        var slack = _rate.IsPaused ? 0 : portion;
        // One portion of garbage reaches the ratio, however high that is.
        var asLive = (long)(slack * Math.Min(1, (1 - GarbageMax) / GarbageMax));
        _pressure = Math.Max(Ratio(logDead, logBytes + asLive), Ratio(logDead + dataDead, logBytes + dataBytes + asLive));
        IsPostponed = logRatio > GarbageMax && logBytes < slack;
        var plan = logRatio > GarbageMax && !IsPostponed
            ? OfLog(live, segments.AsSpan(first, candidates), Math.Max(portion, logBytes / LogShare))
            : null;
        // More of their values are about to die. The garbage that waits for that is bounded.
        if (plan is null && (IsLogShortLived || gathered >= options.FileBytes) && slack > 0 && dataDead + tombstones < options.FileBytes)
        {
            IsPostponed = true;
            return null;
        }

        for (var i = 0; i < live.Length && (plan is null || IsShortOfSpace); i++)
        {
            var file = live[i];
            if (file.Info.Bytes >= MinBytes / SmallShare && DeadBytes(file) > GarbageMax * file.Info.Bytes && !file.Checked.IsDamaged
                && OfData(live, i) is var other && !(plan?.LiveBytes <= other.LiveBytes))
                plan = other;
        }

        return plan ?? (dataRatio > GarbageMax ? OfTombstones(live) : null);
    }

    /// <summary>Any thread.</summary>
    public MergeStatus Sizes()
    {
        var (segments, files, merged) = (log.Segments, state.DataFiles.Current, state.Manifest?.MergedThrough ?? Lsn.None);
        var (live, dataBytes) = (0.0, 0L);
        foreach (var segment in segments)
            live += segment.Last <= merged ? 0 : Usage.LiveBytes(segment);
        foreach (var file in files)
            (live, dataBytes) = (live + file.Info.Bytes - DeadBytes(file), dataBytes + file.Info.Bytes);
        return default(MergeStatus) with
        {
            LogBytes = BytesOf(segments),
            DataBytes = dataBytes,
            LiveBytes = (long)live,
            DataFiles = files.Length,
            MergedThrough = merged,
        };
    }

    private double DeadBytes(DataFile file) => file.Info.Bytes * (1 - Share(file));

    private double DeadBytes(Segment segment) => segment.WrittenBytes - Usage.LiveBytes(segment);

    /// <summary>The directory does not count tombstones as dead bytes, so they are accounted for separately.</summary>
    private double Share(DataFile file)
    {
        if (file.Info.Entries == 0)
            return 0;
        var kept = TombstoneBytes(file) / file.Info.Bytes;
        return kept + ((1 - kept) * Usage.LiveShare(file.Number));
    }

    private static double TombstoneBytes(DataFile file) =>
        file.Info.Entries == 0 ? 0 : (file.Info.Bytes - file.ValueBytes) * ((double)file.Tombstones / file.Info.Entries);

    /// <summary>
    /// Beside a long kept log, one segment of garbage is no reason to take a core from clients. While they write, a merge of the log waits
    /// for this many bytes, which also lower its pressure. Each merge also rewrites the sessions and the small data files.
    /// A shard under heavy writes would thus copy its busiest values for each segment, just before they are overwritten.
    /// </summary>
    private long Portion(long wanted)
    {
        var portion = Math.Min(wanted, options.FileBytes);
        return log.Shortage is null && space?.CanSpare(AmplePortions * portion) != false ? portion : 0;
    }

    private static long BytesOf(ReadOnlySpan<Segment> segments)
    {
        long bytes = 0;
        foreach (var segment in segments)
            bytes += segment.WrittenBytes;
        return bytes;
    }

    private double Ratio(double dead, long bytes) => bytes < Math.Max(1, MinBytes) ? 0 : dead / bytes;

    /// <summary>Merges even a small log in parts: space is freed only when a merge ends, and garbage grows until then.</summary>
    private MergePlan OfLog(DataFile[] live, ReadOnlySpan<Segment> candidates, long bytesMax)
    {
        var count = 0;
        long bytes = 0;
        double kept = 0;
        var most = IsShortOfSpace ? 0 : Math.Min(options.FileBytes, bytesMax);
        while (count < candidates.Length && (count == 0 || bytes + candidates[count].WrittenBytes <= most))
        {
            bytes += candidates[count].WrittenBytes;
            kept += candidates[count].WrittenBytes - DeadBytes(candidates[count]);
            count++;
        }

        // Include preceding data files that are small or mostly dead, so that they do not accumulate.
        var start = live.Length;
        while (start > 0 && !IsShortOfSpace && IsWorthTaking(live[start - 1])
            && kept + live[start - 1].Info.Bytes - DeadBytes(live[start - 1]) <= options.FileBytes)
        {
            start--;
            kept += live[start].Info.Bytes - DeadBytes(live[start]);
        }

        while (start > 0 && candidates[0].First <= TakesAllFilesThrough)
            kept += live[--start].Info.Bytes - DeadBytes(live[start]);
        return new MergePlan
        {
            Live = live,
            Start = start,
            Count = live.Length - start,
            Segments = candidates[..count].ToArray(),
            LiveBytes = (long)kept
        };
    }

    private MergePlan OfData(DataFile[] live, int at)
    {
        var start = at;
        var end = at + 1;
        var kept = live[at].Info.Bytes - DeadBytes(live[at]);
        while (end < live.Length && !IsShortOfSpace && IsWorthTaking(live[end])
            && kept + live[end].Info.Bytes - DeadBytes(live[end]) <= options.FileBytes)
            kept += live[end].Info.Bytes - DeadBytes(live[end++]);
        while (start > 0 && !IsShortOfSpace && IsWorthTaking(live[start - 1])
            && kept + live[start - 1].Info.Bytes - DeadBytes(live[start - 1]) <= options.FileBytes)
            kept += live[--start].Info.Bytes - DeadBytes(live[start]);
        return new MergePlan { Live = live, Start = start, Count = end - start, Segments = [], LiveBytes = (long)kept };
    }

    /// <summary>
    /// Plans a merge that reclaims tombstones. Rewriting a file drops its tombstones if all older files are clean of their keys. If no file
    /// qualifies, the least clean older file is rewritten first.
    /// </summary>
    private MergePlan? OfTombstones(DataFile[] live)
    {
        var cleanest = new Lsn(long.MaxValue);
        for (var i = 0; i < live.Length; i++)
        {
            if (live[i].Tombstones > 0 && cleanest >= live[i].Info.Last)
                return OfData(live, i);
            cleanest = Lsn.Min(cleanest, live[i].Info.CleanThrough);
        }

        var newest = Array.FindLastIndex(live, static file => file.Tombstones > 0);
        for (var i = 0; i < newest; i++)
        {
            if (live[i].Info.CleanThrough < live[newest].Info.Last)
                return OfData(live, i);
        }

        return null;
    }

    private bool IsWorthTaking(DataFile file) =>
        !file.Checked.IsDamaged && (file.Info.Bytes < options.FileBytes / SmallShare || DeadBytes(file) > GarbageMax * file.Info.Bytes);
}
