using System.Diagnostics;
using Cluster.Sqlite.Daemon.Configuration;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>
/// Adds the databases that appear in a folder and removes those that disappear.
/// It polls: inotify can drop events, has limits per user, and reports a database before its header is written.
/// </summary>
internal sealed class FolderWatch(FolderConfig folder, DatabaseRegistry databases, IEnumerable<string> registered, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>A database stays here after `unregister`, so that it is not added again.</summary>
    private readonly HashSet<string> _added = [.. registered];
    private readonly HashSet<string> _failed = [];
    private TimeSpan _listingTime;

    public async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            await ScanAsync(stop).ConfigureAwait(false);

            // Listing a large tree takes a twentieth of a core at most.
            await Task.Delay(_failed.Count > 0 ? RetryInterval : Interval + (_listingTime * 20), stop).ConfigureAwait(false);
        }
    }

    public Task ScanAsync(CancellationToken stop) => TryAsync(folder.Root.Path, () => UpdateAsync(stop));

    private async Task UpdateAsync(CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        var present = folder.Candidates().Where(path => _added.Contains(path) || FolderConfig.IsDatabase(path)).ToHashSet();
        _listingTime = Stopwatch.GetElapsedTime(start);
        foreach (string path in _failed.Except([folder.Root.Path, .. present]).ToList()) ClearError(path);
        foreach (string path in present.Except(_added).ToList())
        {
            await TryAsync(path, async () =>
            {
                if (await databases.AddAsync(folder.DatabaseAt(path), stop).ConfigureAwait(false)) _added.Add(path);
            }).ConfigureAwait(false);
        }

        foreach (string path in _added.Except(present).ToList())
        {
            _added.Remove(path);
            log.LogInformation("{Path}: the database was deleted; its replica stays", path);
            await databases.Group.TryRemoveAsync(path, stop).ConfigureAwait(false);
        }
    }

    private async Task TryAsync(string path, Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
            ClearError(path);
        }
        catch (Exception e)
        {
            if (_failed.Add(path) && e is not OperationCanceledException)
                log.LogError("{Path}: is not replicated yet: {Reason}", path, e.Message);
            databases.WatchErrors[path] = e.Message;
        }
    }

    private void ClearError(string path)
    {
        if (_failed.Remove(path)) databases.WatchErrors.TryRemove(path, out _);
    }
}
