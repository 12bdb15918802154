using Cluster.Sqlite.Compaction;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>Runs snapshots, compaction, retention and validation of one replica, each at the multiples of its interval.</summary>
internal sealed class ReplicaMaintenance
{
    private static readonly TimeSpan AuditInterval = TimeSpan.FromMinutes(5);

    /// <summary>An idle database costs no requests, except for one round of all jobs at this interval.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromHours(1);

    private readonly string _path;
    private readonly IReplicaStore _store;
    private readonly DatabaseMonitor _monitor;
    private readonly ReplicaUploader _uploader;
    private readonly SqliteReplicatorOptions _options;
    private readonly ReplicationCounters _counters;
    private readonly ReplicaCompactor _compactor;
    private readonly List<Job> _jobs = [];
    private TxId _replicated;
    private int? _auditedRebases;
    private long _changedAt;

    public ReplicaMaintenance(
        string path, IReplicaStore store, DatabaseMonitor monitor, ReplicaUploader uploader, SqliteReplicatorOptions options,
        ReplicationCounters counters)
    {
        (_path, _store, _monitor, _uploader, _options, _counters) = (path, store, monitor, uploader, options, counters);
        _compactor = new ReplicaCompactor(Catalog, options.MetaPathOf(path), options.Time);
        _jobs.Add(new Job(options.SnapshotInterval, SnapshotIfDueAsync));
        _jobs.Add(new Job(AuditInterval, AuditAsync, TimeSpan.Zero));
        foreach (var (index, interval) in options.Levels.Index())
            _jobs.Add(new Job(interval, cancellation => CompactAsync(index + 1, cancellation), TimeSpan.Zero));
        _jobs.Add(new Job(options.Level0RetentionCheckInterval, ExpireLevel0Async, options.Level0Retention));
        _jobs.Add(new Job(new[] { options.SnapshotInterval, IdleInterval }.Min(), ExpireSnapshotsAsync));
        if (options.ValidationInterval > TimeSpan.Zero) _jobs.Add(new Job(options.ValidationInterval, ValidateAsync));
    }

    public TimeSpan UntilNextJob =>
        TimeSpan.FromTicks(_jobs.Min(job => job.Interval.Ticks - (Now.UtcTicks % job.Interval.Ticks)) + TimeSpan.TicksPerMillisecond);

    private ReplicaCatalog Catalog => _uploader.Catalog;

    private DateTimeOffset Now => _options.Time.GetUtcNow();

    /// <summary>A job that fails stays due and does not hold up the others. On a full store, retention must still run.</summary>
    /// <remarks>A history that is not this database's is left alone.</remarks>
    public async Task RunDueJobsAsync(TxId replicated, CancellationToken cancellation)
    {
        if (replicated != _replicated) (_replicated, _changedAt) = (replicated, _options.Time.GetTimestamp());
        Task? failed = null;
        foreach (var job in _jobs)
        {
            long period = Now.UtcTicks / job.Interval.Ticks, start = _options.Time.GetTimestamp();
            if (period == job.Period) continue;
            if (!IsIdle(job))
            {
                var run = RunAsync(job.Run, cancellation);
                await run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellation.ThrowIfCancellationRequested();
                if (!run.IsCompletedSuccessfully)
                {
                    failed ??= run;
                    if (_uploader.IsRefused) break;
                    continue;
                }

                job.RanAt = start;
            }

            job.Period = period;
        }

        if (failed is not null) await failed.ConfigureAwait(false);
    }

    /// <summary>A failure may come from a stale catalog, or leave one. So the next attempt lists the replica again.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> job, CancellationToken cancellation)
    {
        using var slot = await SemaphoreScope.EnterAsync(_options.MaintenanceSlots, cancellation).ConfigureAwait(false);
        for (bool isRetry = false; ; isRetry = true)
        {
            try
            {
                await job(cancellation).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                await Catalog.ForgetAsync().ConfigureAwait(false);
                if (isRetry || e is not ObjectStoreException { Problem: ObjectStoreProblem.NotFound }) throw;
            }
        }
    }

    /// <summary>At the start and after a rebase the replica may have a gap or a damaged file. Only a snapshot bridges those.</summary>
    public async Task AuditAfterRebaseAsync(CancellationToken cancellation)
    {
        int rebases = _monitor.Rebases;
        if (rebases == _auditedRebases || _monitor.CapturedAt is null) return;
        await (_uploader.Guard.HasUnverifiedHistory ? SnapshotAsync(cancellation) : AuditAsync(cancellation)).ConfigureAwait(false);
        _auditedRebases = rebases;
    }

    /// <summary>Reads the live database, so it needs no identity and does not depend on any file of the replica.</summary>
    public async Task<LtxFileInfo?> SnapshotAsync(CancellationToken cancellation)
    {
        while (true)
        {
            using var snapshot = _monitor.OpenSnapshot();
            if (snapshot is null) return null;
            await _uploader.UploadAsync(compare: true, cancellation).ConfigureAwait(false);
            using var scope = await SemaphoreScope.EnterAsync(_uploader.RebaseLock, cancellation).ConfigureAwait(false);
            if (snapshot.Rebases != _monitor.Rebases) continue;

            var time = await TimeOfAsync(snapshot, cancellation).ConfigureAwait(false);
            var file = await Catalog.WriteAsync(LtxFileInfo.SnapshotLevel, TxId.First, snapshot.TxId, time, Write, cancellation)
                .ConfigureAwait(false);
            _options.Logger.LogInformation("{Path}: wrote a snapshot at {TxId}, {Bytes} bytes", _path, file.MaxTxId, file.Bytes);
            return file;

            void Write(Stream to) => snapshot.WriteTo(to, time, _options.MetaPathOf(_path), cancellation);
        }
    }

    /// <summary>Files expire only behind a snapshot, so one that is due is written first.</summary>
    public async Task EnforceRetentionAsync(TxId replicated, CancellationToken cancellation)
    {
        _replicated = replicated;
        await SnapshotIfDueAsync(cancellation).ConfigureAwait(false);
        await ExpireLevel0Async(cancellation).ConfigureAwait(false);
        await ExpireSnapshotsAsync(cancellation).ConfigureAwait(false);
    }

    public async Task<LtxFileInfo?> CompactAsync(int level, CancellationToken cancellation)
    {
        LtxFileInfo? file;
        try
        {
            using var scope = await SemaphoreScope.EnterAsync(_uploader.RebaseLock, cancellation).ConfigureAwait(false);
            file = await _compactor.CompactAsync(level, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (FileDamage.Is(e))
        {
            // The next compaction continues after the snapshot.
            await RepairAsync(e, cancellation).ConfigureAwait(false);
            return null;
        }

        if (file is null) return null;
        _changedAt = _options.Time.GetTimestamp();
        _options.Logger.LogDebug("{Path}: compacted {MinTxId} to {MaxTxId} into level {Level}", _path, file.MinTxId, file.MaxTxId, level);
        if (_options.VerifyCompaction) await ValidateAsync(cancellation).ConfigureAwait(false);
        return file;
    }

    public async Task<IReadOnlyList<ReplicaFinding>> ValidateAsync(CancellationToken cancellation)
    {
        var findings = await ReplicaValidator.ValidateAsync(_store, readFiles: false, cancellation).ConfigureAwait(false);
        _counters.ValidationErrors += findings.Count;
        foreach (var finding in findings)
            _options.Logger.LogWarning("{Path}: level {Level}: {Reason}", _path, finding.Level, finding.Message);
        if (findings.Count > 0) await AuditAsync(cancellation).ConfigureAwait(false);
        return findings;
    }

    /// <summary>A snapshot that replaces one of the same TXID keeps its time, because restores to every later time start there.</summary>
    private async Task<DateTimeOffset> TimeOfAsync(DatabaseSnapshot snapshot, CancellationToken cancellation)
    {
        if (await _store.ListAsync(LtxFileInfo.SnapshotLevel, cancellation).ConfigureAwait(false) is not [.., var newest]
            || newest.MaxTxId != snapshot.TxId
            || await _store.FindMillisAsync(newest, cancellation).ConfigureAwait(false) is not { } millis)
        {
            return snapshot.Time;
        }

        return DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(millis, snapshot.Time.ToUnixTimeMilliseconds()));
    }

    private bool IsIdle(Job job) =>
        job.RanAt is { } at && _options.Time.GetElapsedTime(_changedAt, at) > job.WorkDelay
        && _options.Time.GetElapsedTime(at) < IdleInterval;

    private async Task SnapshotIfDueAsync(CancellationToken cancellation)
    {
        long interval = _options.SnapshotInterval.Ticks;
        if (await _store.ListAsync(LtxFileInfo.SnapshotLevel, cancellation).ConfigureAwait(false) is [.., var newest]
            && (newest.MaxTxId >= _replicated || newest.CreatedAt.UtcTicks / interval == Now.UtcTicks / interval))
        {
            return;
        }

        await SnapshotAsync(cancellation).ConfigureAwait(false);
    }

    private async Task AuditAsync(CancellationToken cancellation)
    {
        await _uploader.UploadAsync(compare: true, cancellation).ConfigureAwait(false);
        try
        {
            await Catalog.RefreshAsync(cancellation).ConfigureAwait(false);
            await SqliteRestore.PlanAsync(Catalog, null, cancellation).ConfigureAwait(false);
        }
        catch (SqliteRestoreException e)
        {
            await RepairAsync(e, cancellation).ConfigureAwait(false);
        }
    }

    private Task RepairAsync(Exception damage, CancellationToken cancellation)
    {
        _options.Logger.LogWarning("{Path}: writing a snapshot, because the replica is damaged: {Reason}", _path, damage.Message);
        return SnapshotAsync(cancellation);
    }

    private Task ExpireLevel0Async(CancellationToken cancellation) =>
        ExpireAsync(_options.Level0Retention, _compactor.ExpireLevel0Async, cancellation);

    private Task ExpireSnapshotsAsync(CancellationToken cancellation) =>
        ExpireAsync(_options.SnapshotRetention, _compactor.ExpireSnapshotsAsync, cancellation);

    private async Task ExpireAsync(TimeSpan retention, Func<DateTimeOffset, CancellationToken, Task> expire, CancellationToken cancellation)
    {
        if (!_options.RetentionEnabled || retention == TimeSpan.Zero) return;
        using var scope = await SemaphoreScope.EnterAsync(_uploader.RebaseLock, cancellation).ConfigureAwait(false);
        try
        {
            await expire(Now - retention, cancellation).ConfigureAwait(false);
        }
        catch (SqliteRestoreException e)
        {
            _counters.ValidationErrors++;
            _options.Logger.LogWarning("{Path}: retention waits for a later snapshot: {Reason}", _path, e.Message);
        }
    }

    /// <param name="Interval">The job is due once in each period of this length.</param>
    /// <param name="Run">Does the work.</param>
    /// <param name="WorkDelay">How long after a change of the replica the job can find new work. Null: at any time.</param>
    private sealed record Job(TimeSpan Interval, Func<CancellationToken, Task> Run, TimeSpan? WorkDelay = null)
    {
        public long? Period { get; set; }

        public long? RanAt { get; set; }
    }
}
