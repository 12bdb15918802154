using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.State;

namespace Cluster.Storage.Integrity;

/// <summary>
/// Reads all files of an open store, again and again, to find damage while the other replicas are still intact. It runs in small steps on
/// the housekeeping lane and writes no file of the shard: their writers do that.
/// </summary>
internal sealed class ShardScrubber : IStorageParticipant
{
    /// <summary>Damage seldom comes alone, so the next pass follows soon.</summary>
    public static readonly TimeSpan PauseAfterDamage = TimeSpan.FromSeconds(1);

    /// <summary>The first pass also makes the block checksums, which spare clients the read of a whole extent.</summary>
    private static readonly TimeSpan FirstPauseMax = TimeSpan.FromSeconds(10);

    private readonly ShardLogOptions _options;
    private readonly Scrub _scrub;
    private readonly IStorageLane _lane;
    private volatile Parts? _parts;
    private IEnumerator<long>? _pass;
    private long _foundBefore;
    private NextStep? _next;

    /// <summary>Dropped at the stop, so that a pending timer keeps no closed store in memory.</summary>
    public sealed record Parts(ShardLog Log, KeyState State, HintBuilder? Hints, MergeWorker? Merge);

    public ShardScrubber(ShardLogOptions options, Scrub scrub, Parts parts)
    {
        (_options, _scrub, _parts) = (options, scrub, parts);
        _lane = parts.Hints?.Lane ?? options.Environment.Scheduler.AssignHousekeeping();
        Pause(scrub.Interval < FirstPauseMax ? scrub.Interval : FirstPauseMax);
    }

    /// <summary>Begins a pass soon if damage was found since the last one began. Any thread.</summary>
    public void Hasten()
    {
        if (_pass is null && HasNewDamage)
            _lane.Schedule(this);
    }

    public void Stop() => _parts = null;

    void IStorageParticipant.WriteStep()
    {
        if (_pass is null && HasNewDamage && _next!.Delay > PauseAfterDamage)
            Pause(PauseAfterDamage);
    }

    void IStorageParticipant.SyncStep()
    {
    }

    private bool HasNewDamage => _options.Damage.Found != Volatile.Read(ref _foundBefore);

    private void Pause(TimeSpan delay) => _lane.ScheduleAfter(_next = new NextStep(this, delay), delay);

    private void Step(Parts parts)
    {
        _pass ??= Pass(parts).GetEnumerator();
        var (bytes, goesOn) = (0L, true);
        while (bytes < CheckedFile.ExtentBytes && (goesOn = _pass.MoveNext()))
            bytes += _pass.Current;
        var pause = _scrub.Spend(bytes);
        if (!goesOn)
        {
            _pass = null;
            _scrub.CountPass();
            pause += HasNewDamage && PauseAfterDamage < _scrub.Interval ? PauseAfterDamage : _scrub.Interval;
        }

        Pause(pause);
    }

    /// <summary>Yields the bytes that each step has read.</summary>
    private IEnumerable<long> Pass(Parts parts)
    {
        Volatile.Write(ref _foundBefore, _options.Damage.Found);
        var files = parts.State.DataFiles.Current.Select(static file => file.Checked);
        foreach (var file in files.Concat(parts.Log.Segments.Select(static segment => segment.Checked)))
        {
            foreach (var extent in file.Extents.All.ToArray().Where(extent => extent.Damage is null && !file.IsRetired))
            {
                Attempt(file.Path, () => file.Verify(extent));
                yield return extent.Length;
            }
        }

        foreach (var segment in parts.Log.Segments.Where(segment => segment.IsSealed && segment.Last <= parts.Hints?.Done))
        {
            var bytes = 0L;
            Attempt(segment.Path, () => bytes = CheckHint(parts, segment));
            yield return bytes;
        }

        foreach (var path in parts.State.DataFiles.Current.Select(static file => file.Checked.Path))
        {
            CheckSmall(path + SumsFile.Suffix, () => SumsFile.DeleteIfDamaged(_options.Environment.Files, path));
            yield return 0;
        }

        Attempt(_options.Folder, () => CheckNames(parts));
        if (parts.State.Manifest is not null)
            parts.Merge?.UpdateSums();
        var manifest = Path.Combine(_options.Folder, ShardManifestFile.FileName);
        if (parts is { State.Manifest: not null, Merge: { } merge })
        {
            CheckSmall(manifest, () =>
                StateFile.IsDamaged(() => ShardManifestFile.Read(_options.Environment.Files, _options.Folder)) && merge.RewriteManifest());
        }

        parts.Log.MendState(Rewritten);
        foreach (var (path, rewriteIfDamaged) in _scrub.TakeNodeFiles())
            CheckSmall(path, rewriteIfDamaged);
    }

    /// <summary>Reads do not notice that an open file was deleted. A merge deletes only what a newer manifest does not need.</summary>
    private void CheckNames(Parts parts)
    {
        var manifest = parts.State.Manifest;
        var needed = parts.Log.Segments
            .Where(segment => segment.IsSealed && segment.Last <= parts.Hints?.Done && !(segment.Last <= manifest?.MergedThrough))
            .Select(static segment => segment.Path)
            .Concat(manifest?.Files.Select(file => Path.Combine(_options.Folder, file.Name)) ?? []);
        if (needed.FirstOrDefault(path => !_options.Environment.Files.FileExists(path)) is { } gone && manifest == parts.State.Manifest)
            throw new StorageFailedException(StorageFailure.Missing, "find", gone);
    }

    private long CheckHint(Parts parts, Segment segment)
    {
        var name = new SegmentName(segment.First, segment.Last);
        var known = new SealedSegment(name, segment.Header, segment.Number, segment.WrittenBytes);
        using var hint = HintReader.TryOpen(_options.Environment.Files, _options.Folder, known);
        if (hint is not null || segment.Checked is { IsRetired: true } or { IsDamaged: true })
            return hint?.Header.BlockBytes ?? 0;
        var path = Path.Combine(_options.Folder, name.HintName);
        if (_options.Environment.Files.FileExists(path))
            Rewritten(path);
        parts.Hints!.Redo(segment.First, parts.State.CommitLsn);
        return 0;
    }

    private void CheckSmall(string path, Func<bool> rewriteIfDamaged) => Attempt(path, () =>
    {
        if (rewriteIfDamaged())
            Rewritten(path);
    });

    private void Rewritten(string path)
    {
        _options.Damage.CountFound();
        _options.Environment.Events.DamagedFileRewritten(path);
    }

    private void Attempt(string path, Action check)
    {
        try
        {
            check();
        }
        catch (ObjectDisposedException)
        {
            // A merge or the closing of the store has taken the file away.
        }
        catch (Exception error) when (error is StorageException or OutOfMemoryException)
        {
            if (_parts is not null)
                _options.Environment.Events.ScrubFailed(path, error);
        }
    }

    /// <summary>Only the newest counts, because a lane's timer cannot be cancelled.</summary>
    private sealed class NextStep(ShardScrubber scrubber, TimeSpan delay) : IStorageParticipant
    {
        public TimeSpan Delay => delay;

        public void WriteStep()
        {
            if (scrubber._next == this && scrubber._parts is { } parts)
                scrubber.Step(parts);
        }

        public void SyncStep()
        {
        }
    }
}
