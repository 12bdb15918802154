using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.State;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Integrity.Scrubbing;

/// <summary>
/// Reads all files of an open store, again and again, to find damage while the other replicas are still intact. It runs in small steps on
/// the housekeeping lane and changes no file of the shard: their writers do that.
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
    private volatile bool _hasFailed;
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
            if (!_hasFailed)
                _options.Damage.Unchecked = null;
            _scrub.CountPass();
            pause += HasNewDamage && PauseAfterDamage < _scrub.Interval ? PauseAfterDamage : _scrub.Interval;
        }

        Pause(pause);
    }

    /// <summary>Yields the bytes that each step has read.</summary>
    private IEnumerable<long> Pass(Parts parts)
    {
        Volatile.Write(ref _foundBefore, _options.Damage.Found);
        _hasFailed = false;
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

        foreach (var file in parts.State.DataFiles.Current)
        {
            Attempt(file.Checked.Path, () =>
                PutBackIfDeleted(parts.Log, file.Checked, file.Info.Bytes, () => parts.State.DataFiles.Current.Contains(file)));
        }

        foreach (var segment in parts.Log.Segments.Where(segment => segment.IsSealed && segment.Last <= parts.State.CommitLsn))
        {
            // A release takes only the oldest segment, once it is merged.
            Attempt(segment.Path, () => PutBackIfDeleted(parts.Log, segment.Checked, segment.WrittenBytes, () =>
                Array.IndexOf(parts.Log.Segments, segment) > 0 || !(segment.Last <= parts.State.Manifest?.MergedThrough)));
        }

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

    /// <summary>
    /// Reads do not notice that an open file was deleted, but the next opening would. So a verified copy gets its name.
    /// A crash before the renaming leaves a temporary file, which the opening deletes.
    /// </summary>
    /// <param name="isNeeded">False from before a merge or a release deletes the file.</param>
    private void PutBackIfDeleted(ShardLog log, CheckedFile file, long length, Func<bool> isNeeded)
    {
        var files = _options.Environment.Files;
        if (files.FileExists(file.Path) || !isNeeded())
            return;
        if (_options.Environment.Space?.CanSpare(length) == false)
            throw new StorageFailedException(StorageFailure.Missing, "find", file.Path);
        var copy = Path.Combine(_options.Folder, $"copy-{_options.Environment.RandomId():x16}{StateFile.TemporarySuffix}");
        try
        {
            using var target = files.Open(copy, FileOpening.Create);
            var buffer = new byte[CheckedFile.ExtentBytes];
            for (var at = 0L; at < length; at += buffer.Length)
            {
                var bytes = buffer.AsSpan(0, (int)Math.Min(buffer.Length, length - at));
                target.Write(at, file.TryRead(at, bytes) ? bytes : throw new StorageFailedException(StorageFailure.Io, "read", file.Path));
            }

            target.Sync();
        }
        catch
        {
            files.Delete(copy);
            throw;
        }

        log.RunOnWriter(() =>
        {
            if (isNeeded())
                files.Rename(copy, file.Path);

            // A merge may have dropped the file since, and its deletion has then missed the copy.
            if (!isNeeded())
                files.Delete(file.Path);
            files.Delete(copy);
            files.SyncFolder(_options.Folder);
            Rewritten(file.Path);
        }, error => Attempt(file.Path, () =>
        {
            if (error is null)
                return;
            files.Delete(copy);
            Failed(file.Path, error);
        }));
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
                Failed(path, error);
        }
    }

    private void Failed(string path, Exception error)
    {
        (_hasFailed, _options.Damage.Unchecked) = (true, $"{path}: {error.Message}");
        _options.Environment.Events.ScrubFailed(path, error);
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
