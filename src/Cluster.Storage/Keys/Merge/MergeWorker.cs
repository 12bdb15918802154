using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log;
using Cluster.Storage.State;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Collects a shard's garbage in small steps on the background lane, so that no commit waits for it. A merge copies the live values, waits
/// until the records that superseded the others are synced, and replaces the manifest. It then passes the new locations to the directory's
/// writer, and only then deletes the sources. For the crash behaviour of each step see docs/design/storage.md#merge.
/// The store closes its log after <see cref="Stop"/> completes. The owner calls Offer, Apply and Stop. Any thread may call
/// <see cref="SetFloor"/> and <see cref="Status"/>. Everything else runs on the lane.
/// </summary>
internal sealed class MergeWorker : IStorageParticipant
{
    /// <summary>The retry delay after running out of space, and while files are damaged.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(1);

    /// <summary>Output is synced in steps of this size, so that no sync holds up the lane for long.</summary>
    private const long SyncBytes = 4 << 20;

    private const int SyncUnderWay = 1;
    private const int SyncDone = 2;

    private readonly ShardStoreOptions _options;
    private readonly ShardLog _log;
    private readonly KeyState _state;
    private readonly IStorageLane _lane;
    private readonly MergePolicy _policy;
    private readonly MergeThrottle _throttle;
    private readonly DamageRewrite _damage;
    private readonly RelocationBatch _batch = new();
    private long _commit;
    private long _floor;
    private long _seenSealed;
    private long _seenFloor;
    private int _sync;
    private Exception? _syncFailure;
    private Action? _whenEnded;
    private int _forgotten;

    /// <summary>
    /// A pin or a disk error prevented the release of merged segments. Nothing signals when that ends, so the next <see cref="SetFloor"/>
    /// retries.
    /// </summary>
    private bool _retained;

    private int _idle = 1;
    private bool _stopped;
    private bool _ended;
    private bool _isManifestDamaged;
    private bool _areSumsDue;
    private MergePhase _phase;
    private MergeJob? _job;
    private IReadOnlyList<WrittenDataFile> _output = [];
    private Relocator? _relocator;
    private Lsn _regard;
    private Lsn _mergedThrough;
    private Exception? _failure;
    private int _failures;
    private long _merges;
    private long _bytesRead;
    private long _bytesWritten;
    private long _bytesReplaced;

    public MergeWorker(ShardStoreOptions options, ShardLog log, KeyState state, LogRest rest)
    {
        _options = options;
        _log = log;
        _state = state;
        _lane = options.Log.Environment.Scheduler.AssignBackground();
        _policy = new MergePolicy(options.Merge, log, state, options.Log.Environment.Time, options.Log.Environment.Space, rest);
        _damage = new DamageRewrite(options.Log, log, state);
        _throttle = new MergeThrottle(options.Log.Environment.Time, options.Merge);
        // After recovery the directory already points into the manifest's files.
        _mergedThrough = state.Manifest?.MergedThrough ?? Lsn.None;
    }

    private enum MergePhase { Idle, Copying, Ending, Syncing, Replacing, Relocating, Unlinking }

    /// <inheritdoc cref="MergePolicy.IsLogShortLived"/>
    public bool IsLogShortLived => _policy.IsLogShortLived;

    public Lsn? RetainedDamage => _damage.Retained;

    public bool HasGarbageAtEnd => _policy.HasGarbageAtEnd;

    private StorageEnvironment Disk => _options.Log.Environment;

    /// <summary>Reports the commit LSN. Costs two memory reads unless another segment has become a candidate. Owner only.</summary>
    public void Offer(Lsn commit)
    {
        Volatile.Write(ref _commit, commit.Value);
        if (HasNewCandidates)
            Wake();
    }

    /// <summary>Retains the records from this LSN on, in addition to those that replication slots retain. Any thread.</summary>
    public void SetFloor(Lsn floor)
    {
        Volatile.Write(ref _floor, floor.Value);
        if (Volatile.Read(ref _seenFloor) != Floor.Value || Volatile.Read(ref _retained) || _log.Shortage is not null)
            Wake();
    }

    /// <inheritdoc cref="DamageRewrite.Prepare"/>
    public bool PrepareRewrite()
    {
        var needsRecord = _damage.Prepare();
        Wake();
        return needsRecord;
    }

    /// <summary>Brings the data files' stored block checksums up to date. Any thread.</summary>
    public void UpdateSums()
    {
        Volatile.Write(ref _areSumsDue, true);
        Wake();
    }

    /// <summary>Returns false if merging has ended. Any thread.</summary>
    public bool RewriteManifest()
    {
        Volatile.Write(ref _isManifestDamaged, true);
        Wake();
        return !Volatile.Read(ref _ended) && !Volatile.Read(ref _stopped);
    }

    /// <summary>Applies up to <paramref name="max"/> new value locations. Returns true if more remain. Owner only.</summary>
    public bool Apply(int max)
    {
        if (!_batch.IsFull)
            return false;
        if (!_batch.Apply(_state, max))
            return true;
        Wake();
        return false;
    }

    /// <summary>
    /// Cancels the work in progress. <paramref name="ended"/> runs on the lane once the merge no longer touches the shard. The owner calls
    /// this before closing the log.
    /// </summary>
    public void Stop(Action? ended = null)
    {
        if (ended is not null)
            Volatile.Write(ref _whenEnded, ended);
        Volatile.Write(ref _stopped, true);
        _lane.Schedule(this);
    }

    public MergeStatus Status()
    {
        var job = Volatile.Read(ref _job);
        return _policy.Sizes() with
        {
            Running = job is not null,
            RunBytesDone = job?.BytesDone ?? 0,
            RunBytesTotal = job?.BytesTotal ?? 0,
            Merges = Volatile.Read(ref _merges),
            BytesRead = Volatile.Read(ref _bytesRead),
            BytesWritten = Volatile.Read(ref _bytesWritten),
            BytesReplaced = Volatile.Read(ref _bytesReplaced),
            Failure = Volatile.Read(ref _failure),
        };
    }

    void IStorageParticipant.WriteStep()
    {
        Step();
        if (_ended && Interlocked.Exchange(ref _whenEnded, null) is { } ended)
            ended();
    }

    private void Step()
    {
        if (_ended)
            return;
        try
        {
            if (Volatile.Read(ref _stopped) || _log.Failure is not null)
                End();
            else
                Work();
        }
        catch (ObjectDisposedException) when (Volatile.Read(ref _stopped))
        {
            // The store was disposed without being closed while the merge was reading its directory.
            End();
        }
        catch (StorageFailedException error) when (error.IsTransient)
        {
            Wait(Retry);
        }
        catch (OutOfMemoryException error) when (_phase == MergePhase.Copying)
        {
            // A record may be from a time when the node had more memory.
            Fail(error);
        }
        catch (Exception error) when (error is StorageException or InvariantViolatedException)
        {
            var files = _relocator?.Files.Select(static file => file.Checked) ?? _job?.Plan.Inputs;
            if (error is StorageException failure && _phase is MergePhase.Copying or MergePhase.Relocating
                && _damage.Explains(failure, files!))
                Wait(Retry);
            else
                Fail(error);
        }
    }

    void IStorageParticipant.SyncStep()
    {
    }

    /// <summary>Before the manifest step, abandons the run to free the space of its output. From that step on, retries it.</summary>
    private void Wait(TimeSpan delay)
    {
        if (_phase is MergePhase.Copying or MergePhase.Ending)
            Abandon();
        _lane.ScheduleAfter(this, delay);
    }

    private void Wake()
    {
        if (!Volatile.Read(ref _stopped) && Interlocked.CompareExchange(ref _idle, 0, 1) == 1)
            _lane.Schedule(this);
    }

    private bool HasNewCandidates
    {
        get
        {
            var sealedThrough = _log.SealedThrough.Value;
            return sealedThrough > Volatile.Read(ref _seenSealed) && Volatile.Read(ref _commit) >= sealedThrough;
        }
    }

    /// <summary>S10: respects both the owner's floor and the replication slots, on leaders and followers alike.</summary>
    private Lsn Floor => Lsn.Min(Lsn.Max(new Lsn(Volatile.Read(ref _floor)), _damage.Floor), _state.Slots.Floor);

    /// <summary>The last record that may be merged and then released.</summary>
    private Lsn Limit => Lsn.Min(Lsn.Min(new Lsn(Volatile.Read(ref _commit)), _log.SyncedLsn), Floor - 1);

    private void Work()
    {
        switch (_phase)
        {
            case MergePhase.Idle:
                Begin();
                break;
            case MergePhase.Copying:
                Copy();
                break;
            case MergePhase.Ending:
                EndOutput();
                break;
            case MergePhase.Syncing:
                SyncLog();
                break;
            case MergePhase.Replacing:
                Replace();
                break;
            case MergePhase.Relocating:
                Relocate();
                break;
            case MergePhase.Unlinking:
                Unlink();
                break;
        }
    }

    private void Begin()
    {
        if (Interlocked.Exchange(ref _isManifestDamaged, false))
            ShardManifestFile.Write(_options.Log.Environment.Files, _options.Log.Folder, _state.Manifest!);
        var floor = Floor.Value;
        Volatile.Write(ref _seenFloor, floor);
        var sealedThrough = _log.SealedThrough.Value;
        var commit = Volatile.Read(ref _commit);
        if (commit >= sealedThrough)
            Volatile.Write(ref _seenSealed, sealedThrough);
        ReleaseSegments(new Lsn(floor));
        if (_log.Shortage is null && Interlocked.Exchange(ref _areSumsDue, false))
            SumsFile.Update(_options.Log.Environment.Files, _options.Log.Folder, _state.DataFiles.Current);
        var limit = Limit;
        var plan = _damage.Plan(Lsn.Min(new Lsn(commit), _log.SyncedLsn)) ?? (limit.Value > 0 ? _policy.Choose(limit) : null);
        if (plan is not null && (plan.Skipped.Length > 0 || !plan.Inputs.Any(static file => file.IsDamaged)))
        {
            Begin(plan);
            return;
        }

        if ((limit.Value > 0 && _policy.IsPostponed) || _options.Log.Damage.Ranges.Count > 0)
        {
            _lane.ScheduleAfter(this, MergePolicy.Fresh);
            return;
        }

        _failure = null;
        Interlocked.Exchange(ref _idle, 1);
        // An offer made during this round must not wait for the next offer.
        if (HasNewCandidates || Floor.Value != floor)
            Wake();
    }

    private void Begin(MergePlan plan)
    {
        _policy.IsShortOfSpace = Disk.Space?.TryMakeRoom((plan.LiveBytes * 5 / 4) + Math.Min(SyncBytes, plan.Bytes / 64)) == false;
        if (_policy.IsShortOfSpace || !plan.TryAcquire())
        {
            _lane.ScheduleAfter(this, Retry);
            return;
        }

        Volatile.Write(ref _job, new MergeJob(_options, _state, plan, _state.CommitLsn));
        _phase = MergePhase.Copying;
        _lane.ScheduleAfter(this, MergeThrottle.Pause);
    }

    private void Copy()
    {
        if (_job!.Output.Unsynced >= SyncBytes)
            _job.Output.Sync();
        var bytes = _throttle.Take(_policy.Pressure(Limit));
        if (bytes > 0)
        {
            var before = _job!.BytesDone;
            if (!_job.Piece(bytes))
                _phase = MergePhase.Ending;
            Volatile.Write(ref _bytesRead, _bytesRead + _job.BytesDone - before);
            if (_job.NeedsOlder)
            {
                _policy.TakesAllFilesThrough = _job.Plan.Segments[0].First;
                Abandon();
            }
        }

        _lane.ScheduleAfter(this, MergeThrottle.Pause);
    }

    private void EndOutput()
    {
        _output = _job!.Output.Finish(_job.Plan.Last);
        // Every record that superseded a value dropped by this run is at or below this LSN.
        _regard = _state.Committing;
        _phase = MergePhase.Syncing;
        SyncLog();
    }

    private void SyncLog()
    {
        switch (Volatile.Read(ref _sync))
        {
            case SyncUnderWay:
                return;
            case SyncDone:
                Volatile.Write(ref _sync, 0);
                // Only the synced LSN matters, not which sync reached it.
                if (_syncFailure is null && _log.SyncedLsn >= _regard)
                    _phase = MergePhase.Replacing;
                _lane.ScheduleAfter(this, MergeThrottle.Pause);
                return;
        }

        Volatile.Write(ref _sync, SyncUnderWay);
        // The callback runs on the log's lane.
        _log.Sync(error =>
        {
            _syncFailure = error;
            Volatile.Write(ref _sync, SyncDone);
            _lane.Schedule(this);
        });
    }

    private void Replace()
    {
        var job = _job!;
        var manifest = job.Manifest(_output.Select(static file => file.Info), _regard);
        Disk.WithReserve(forState: false, () => ShardManifestFile.Write(Disk.Files, _options.Log.Folder, manifest, Disk.CrashPoints));
        var files = new DataFile[_output.Count];
        for (var i = 0; i < files.Length; i++)
        {
            var file = _options.Log.Environment.Files.Open(Path.Combine(_options.Log.Folder, _output[i].Info.Name), FileOpening.Read);
            _state.DataFiles.Add(files[i] = _output[i].Attach(file, _state.DataFiles.NextNumber(), _options.Log));
        }

        // Publish only now, so that a reader of the manifest finds all its files in the table.
        _state.Manifest = manifest;
        _relocator = new Relocator(files, manifest, _state, _batch, job.Plan.Sources);
        _phase = MergePhase.Relocating;
        Relocate();
    }

    private void Relocate()
    {
        if (!_batch.IsFull && !_relocator!.Fill())
        {
            _phase = MergePhase.Unlinking;
            Unlink();
            return;
        }

        _options.Log.Listener.WorkForOwner();
        Interlocked.Exchange(ref _idle, 1);
        if (!_batch.IsFull)
            Wake();
    }

    /// <summary>Deletes the sources, to which no key points any more.</summary>
    private void Unlink()
    {
        var job = _job!;
        var live = new List<DataFile>();
        var gone = new List<DataFile>();
        (job.DropsOlder ? gone : live).AddRange(job.Plan.Older);
        gone.AddRange(job.Plan.Files);
        live.AddRange(_relocator!.Files);
        live.AddRange(job.Plan.Newer);
        _state.DataFiles.Replace([.. live]);
        _mergedThrough = Lsn.Max(_mergedThrough, job.Plan.Last);
        var (replaced, written) = (job.BytesTotal, job.Output.Written);
        foreach (var file in gone)
        {
            Disk.WithReserve(forState: false, () => Disk.Files.Delete(Path.Combine(_options.Log.Folder, file.Info.Name)));
            Disk.CrashPoints.Reached("merge.source-unlinked");
        }

        if (gone.Count > 0)
            _options.Log.Environment.Files.SyncFolder(_options.Log.Folder);
        foreach (var file in gone)
        {
            file.Reclaimer = _log.Reclaimer;
            _state.Directory.Usage!.Forget(file.Number);
        }

        (_failure, _failures, _areSumsDue) = (null, 0, true);
        Volatile.Write(ref _merges, _merges + 1);
        Volatile.Write(ref _bytesWritten, _bytesWritten + written);
        Volatile.Write(ref _bytesReplaced, _bytesReplaced + replaced);
        Drop();
        _options.Log.Environment.Events.Merged(_options.Log.Shard, _mergedThrough, replaced, written);
        _lane.ScheduleAfter(this, MergeThrottle.Pause);
    }

    /// <summary>Releases fully merged segments that nothing else retains.</summary>
    private void ReleaseSegments(Lsn floor)
    {
        var below = Lsn.Min(floor, _mergedThrough.Next);
        Volatile.Write(ref _retained, false);
        if (ToRelease(below) is not { } oldest)
            return;
        _log.ReleaseBelow(below, _ =>
        {
            Volatile.Write(ref _retained, ToRelease(below) is not null);
            var first = _log.Segments is [var segment, ..] ? segment.Number : 0;
            for (_forgotten = Math.Max(_forgotten, oldest.Number); _forgotten < first; _forgotten++)
                _state.Directory.Usage!.Forget((uint)_forgotten);
        }, atOnce: true);
    }

    /// <summary>The oldest segment, if it can be released.</summary>
    private Segment? ToRelease(Lsn below) =>
        _log.Segments is [{ IsSealed: true } oldest, { IsSealed: true }, ..] && oldest.Last < below ? oldest : null;

    /// <summary>Deletes the output, which is in no manifest. The sources are unchanged.</summary>
    private void Abandon()
    {
        _job?.Output.Abandon();
        Drop();
    }

    private void Drop()
    {
        _relocator?.Dispose();
        _relocator = null;
        _job?.Dispose();
        Volatile.Write(ref _job, null);
        _output = [];
        _phase = MergePhase.Idle;
    }

    private void End()
    {
        _ended = true;
        if (_phase is MergePhase.Copying or MergePhase.Ending or MergePhase.Syncing)
            _job?.Output.Abandon();
        // From Replacing on the manifest on disk may name the output.
        Drop();
    }

    /// <summary>After a disk error the work is repeated later, on new files: a second sync of the same file would prove nothing.</summary>
    private void Fail(Exception error)
    {
        if (Interlocked.Exchange(ref _failure, error) is null)
            _options.Log.Environment.Events.MergeFailed(_options.Log.Shard, error);
        if (error is StorageFailedException or OutOfMemoryException)
            Wait(Retry * (1 << Math.Min(_failures++, 8)));
        else
            End();
    }
}
