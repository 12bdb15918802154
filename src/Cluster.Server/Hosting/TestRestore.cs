using Cluster.Actors.Archive;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Server.Http;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Log;
using Cluster.Storage.Threading;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>
/// Periodically restores the latest archived state and deletes it again, to prove that the archive is usable. The meta shard's leader runs
/// it. For an encrypted archive without an identity it checks only hashes and the digest chain, which counts as no restore. The leases
/// store when a test has passed, and the damage that one has found. The next run deletes what a crash leaves, and no node can start on it.
/// </summary>
internal sealed class TestRestore : IMonitored, IAsyncDisposable
{
    /// <summary>Inside the data folder.</summary>
    public const string FolderName = "test-restore";

    /// <summary>How often each node checks whether a test is due and whether it leads the meta shard.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromHours(1);

    private readonly ArchiveTarget _target;
    private readonly ArchiveRoot _root;
    private readonly ArchiveContext _archive;
    private readonly string _folder;
    private readonly Func<bool> _isOurs;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _running;
    private long _failures;
    private long _millis;

    private TestRestore(ArchiveTarget target, ArchiveRoot root, ArchiveContext archive, string dataFolder, Func<bool> isOurs, ILogger log)
    {
        (_target, _root, _archive, _folder, _isOurs, _log) = (target, root, archive, Path.Combine(dataFolder, FolderName), isOurs, log);
        _running = Task.Run(RunAsync);
    }

    /// <summary>A node that can decrypt the archive does not count a test of only the hashes.</summary>
    private bool IsDue => _archive.Checks.IsDue(
        _target.Settings.TestsOnlyHashes ? _archive.Checks.TestedAt : _archive.Checks.RestoredAt, _target.TestRestoreInterval);

    /// <summary>Returns null if test restores are disabled.</summary>
    public static TestRestore? Start(
        ArchiveTarget target, ArchiveRoot root, ArchiveContext archive, string dataFolder, Func<bool> isOurs, ILogger log) =>
        target.TestRestoreInterval == TimeSpan.Zero ? null : new TestRestore(target, root, archive, dataFolder, isOurs, log);

    public void WriteMetrics(MetricWriter to)
    {
        to.Gauge("cluster_archive_test_restore_timestamp_seconds",
            "When a test last passed, also one of only the hashes; 0: this node knows of none.")
            .Sample(_archive.Checks.TestedAt / 1_000_000);
        to.Gauge("cluster_archive_test_restore_duration_seconds", "Duration of the last successful test restore.")
            .Sample(Volatile.Read(ref _millis) / 1000.0);
        to.Counter("cluster_archive_test_restore_failures_total", "Test restores that have failed.").Sample(Volatile.Read(ref _failures));
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _ending.Dispose();
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(LookInterval);
        var retryAfter = _target.TestRestoreInterval < RetryAfter ? _target.TestRestoreInterval : RetryAfter;
        long triedAt = 0, snapshot = 0, damagedTails = 0;
        bool isSuspected = false;
        try
        {
            while (await timer.WaitForNextTickAsync(_ending.Token).ConfigureAwait(false))
            {
                // A node whose test has failed repeats it until it passes, whoever leads by then.
                var (report, hasFailed) = (_archive.Report, _archive.TestRestoreFailure is not null);
                bool isMended = report.Restorable?.NewestSnapshot > snapshot || report.Restorable?.DamagedTails < damagedTails;
                damagedTails = report.Restorable?.DamagedTails ?? 0;
                bool runs = hasFailed
                    ? isMended || TimeProvider.System.GetElapsedTime(triedAt) >= retryAfter
                    : IsDue && _isOurs() && report is { Restorable: not null, IsInDoubt: false };
                if (!runs) continue;
                snapshot = report.Restorable?.NewestSnapshot ?? 0;
                string? failure = await TryAsync(isRepeated: hasFailed, _ending.Token).ConfigureAwait(false);

                // A change of leader leaves an archive incomplete for a moment, so a first failure needs the next look to confirm it.
                isSuspected = failure is not null && !hasFailed && !isSuspected;
                if (isSuspected)
                {
                    _log.LogInformation("the test restore is repeated: {Cause}", failure);
                    continue;
                }

                Report(failure);
                triedAt = TimeProvider.System.GetTimestamp();
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    private void Report(string? failure)
    {
        _archive.TestRestoreFailure = failure;
        if (failure is null) return;
        Interlocked.Increment(ref _failures);
        _log.LogError(
            "the test restore has failed: {Cause}; find out more with `cluster archive verify --from {Url}`", failure,
            _target.Address.Text);
    }

    /// <summary>Returns why it has failed. Null if it has passed, or another node's has meanwhile.</summary>
    private async Task<string?> TryAsync(bool isRepeated, CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
        try
        {
            await _archive.Archiver.LearnChecksAsync(cancellation).ConfigureAwait(false);
            if (!isRepeated && !IsDue) return null;
            Delete();
            string what = await RestoreAsync(cancellation).ConfigureAwait(false);
            Delete();
            var took = TimeProvider.System.GetElapsedTime(began);
            Volatile.Write(ref _millis, (long)took.TotalMilliseconds);
            _archive.Checks.Tested(_archive.Archiver.Now, hasRestored: !_target.Settings.TestsOnlyHashes);
            _log.LogInformation("test restore: {What} in {Seconds:F1} s", what, took.TotalSeconds);
            return null;
        }
        catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException)
        {
            if (e is RestoreRefusedException refused) Suspect(refused.Damage);
            if (e is ArchiveException damaged) _archive.Suspect([damaged.Name]);
            return e.Message;
        }
    }

    private async Task<string> RestoreAsync(CancellationToken cancellation)
    {
        var retries = new RetryPolicy();
        var store = _target.OpenForReading(retries);
        await using (store.ConfigureAwait(false))
        {
            if (_target.Settings.TestsOnlyHashes)
            {
                var found = await ArchiveVerifier.VerifyAsync(store, _root, new ArchiveVerifyOptions { Retries = retries, Parallel = 1 },
                    cancellation).ConfigureAwait(false);
                Suspect(found.Findings);
                return found.IsSound
                    ? $"hashes only, {found.Objects} objects are intact"
                    : throw new TestRestoreException(found.Findings.First(static finding => !finding.IsNotice).ToString());
            }

            using var writers = new WriterPool(threads: 1);
            var report = await ArchiveRestore.RunAsync(
                new RestoreOptions
                {
                    Store = store, Root = _root, Folder = _folder, Identity = new RestoredIdentity(FeatureRange.OfThisProcess()),
                        FolderOf = ShardFolders.NameOf, Environment = StorageEnvironment.ForProcess(writers),
                    Identities = _target.TestRestoreIdentities, Retries = retries, ShardsAtOnce = 1,
                },
                RestoreRequest.Latest,
                cancellation).ConfigureAwait(false);
            Suspect(report.Damage);
            return report.Damage.Count == 0 ? $"{report.Shards.Count} shards match the archive" : throw new TestRestoreException(
                $"the restore had to skip {report.Damage[0].Name}: {report.Damage[0].Text}");
        }
    }

    private void Suspect(IEnumerable<ArchiveFinding> findings)
    {
        if (findings.Where(static finding => !finding.IsNotice).Select(static finding => finding.Name).ToList() is [_, ..] names)
            _archive.Suspect(names);
    }

    private void Delete()
    {
        if (Directory.Exists(_folder)) Directory.Delete(_folder, recursive: true);
    }

    private sealed class TestRestoreException(string message) : StorageException(message);
}
