using Cluster.Actors.Archive;
using Cluster.Actors.Membership;
using Cluster.Node.Configuration;
using Cluster.Server.Http;
using Cluster.Server.Resources;
using Cluster.Storage;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Log;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>
/// Periodically restores the latest archived state and deletes it again, to prove that the archive is usable. The meta shard's leader runs
/// it. For an encrypted archive without an identity it checks only hashes and the digest chain. The next run deletes what a crash leaves,
/// and no node can start on it.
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

    /// <summary>Returns null if test restores are disabled.</summary>
    public static TestRestore? Start(
        ArchiveTarget target, ArchiveRoot root, ArchiveContext archive, string dataFolder, Func<bool> isOurs, ILogger log) =>
        target.TestRestoreInterval == TimeSpan.Zero ? null : new TestRestore(target, root, archive, dataFolder, isOurs, log);

    public void WriteMetrics(MetricWriter to)
    {
        to.RenamedGauge("cluster_archive_test_restore_timestamp_seconds", "cluster_archive_test_restore_time",
            "When a test restore last succeeded on this node; 0: not since its start.",
            gauge => gauge.Sample(_archive.TestRestoredAt / 1_000_000));
        to.RenamedGauge("cluster_archive_test_restore_duration_seconds", "cluster_archive_test_restore_seconds",
            "Duration of the last successful test restore.",
            gauge => gauge.Sample(Volatile.Read(ref _millis) / 1000.0));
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

        // Run the first test soon after startup.
        long due = TimeProvider.System.GetTimestamp(), snapshot = 0;
        bool isSuspected = false;
        try
        {
            while (await timer.WaitForNextTickAsync(_ending.Token).ConfigureAwait(false))
            {
                // A node whose test has failed repeats it until it passes, whoever leads by then.
                var (report, hasFailed) = (_archive.Report, _archive.TestRestoreFailure is not null);
                bool isDue = TimeProvider.System.GetTimestamp() >= due || (hasFailed && report.Restorable?.NewestSnapshot > snapshot);
                if (!isDue || !(hasFailed || (_isOurs() && report is { Restorable: not null, IsInDoubt: false }))) continue;
                snapshot = report.Restorable?.NewestSnapshot ?? 0;
                string? failure = await TryAsync(_ending.Token).ConfigureAwait(false);

                // A change of leader leaves an archive incomplete for a moment, so a first failure needs the next look to confirm it.
                isSuspected = failure is not null && !hasFailed && !isSuspected;
                if (isSuspected)
                {
                    _log.LogInformation("the test restore is repeated: {Cause}", failure);
                    _archive.Contents.Want(_archive.Archiver.Now);
                    continue;
                }

                Report(failure);
                var next = failure is null || _target.TestRestoreInterval < RetryAfter ? _target.TestRestoreInterval : RetryAfter;
                due = TimeProvider.System.GetTimestamp() + (long)(next.TotalSeconds * TimeProvider.System.TimestampFrequency);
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

    /// <summary>Returns why it has failed, or null.</summary>
    private async Task<string?> TryAsync(CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
        try
        {
            Delete();
            string what = await RestoreAsync(cancellation).ConfigureAwait(false);
            Delete();
            var took = TimeProvider.System.GetElapsedTime(began);
            Volatile.Write(ref _millis, (long)took.TotalMilliseconds);
            _archive.TestRestoredAt = _archive.Archiver.Now;
            _log.LogInformation("test restore: {What} in {Seconds:F1} s", what, took.TotalSeconds);
            return null;
        }
        catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private async Task<string> RestoreAsync(CancellationToken cancellation)
    {
        var retries = new RetryPolicy();
        var store = _target.OpenForReading(retries);
        await using (store.ConfigureAwait(false))
        {
            if (_target.Recipients.Count > 0 && _target.TestRestoreIdentities.Count == 0)
            {
                var found = await ArchiveVerifier.VerifyAsync(store, _root, new ArchiveVerifyOptions { Retries = retries, Parallel = 1 },
                    cancellation).ConfigureAwait(false);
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
            return report.Damage.Count == 0 ? $"{report.Shards.Count} shards match the archive" : throw new TestRestoreException(
                $"the restore had to skip {report.Damage[0].Name}: {report.Damage[0].Text}");
        }
    }

    private void Delete()
    {
        if (Directory.Exists(_folder)) Directory.Delete(_folder, recursive: true);
    }

    private sealed class TestRestoreException(string message) : StorageException(message);
}
