using Cluster.Commands.Collections;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Shards.Threads;

namespace Cluster.Server.PageLogHosting;

/// <summary>
/// Waits for the commits of one shard. After one, a single command reads the heads of the followed logs, and the followers of those that
/// differ are woken. An idle shard costs no command and no timer. It ends with its last follower.
/// One caller at a time may add and remove followers. All other state belongs to its loop.
/// </summary>
internal sealed class ShardWatch(ShardCell cell, RemoteCommits remote)
{
    /// <summary>Each read has the logs that changed within this time, and so many of the others in turn.</summary>
    private const int ActiveMillis = 5000, IdlePerRead = 128;

    /// <summary>The pauses after a failed read.</summary>
    private const int UnavailableMillis = 100, DamagedMillis = 5000;

    private readonly ChangeSignal _membership = new();
    private volatile Entry[] _entries = [];
    private (ShardState State, bool IsRunning, long Lsn)? _seen;

    /// <summary>Rises whenever the shard may have committed.</summary>
    private long _version;
    private int _nextIdle;

    public bool IsEmpty => _entries is [];

    public static ShardWatch Start(ShardCell cell, RemoteCommits remote, PageLogFollower first)
    {
        var watch = new ShardWatch(cell, remote);
        watch.Add(first);

        // The request that happens to be first must not live on in the loop.
        ThreadPool.UnsafeQueueUserWorkItem(static own => _ = own.RunAsync(), watch, preferLocal: false);
        return watch;
    }

    public void Add(PageLogFollower follower)
    {
        _entries = [.. _entries, new Entry(follower)];
        _membership.Raise();
    }

    public void Remove(PageLogFollower follower)
    {
        _entries = Array.FindAll(_entries, entry => entry.Follower != follower);
        _membership.Raise();
    }

    private async Task RunAsync()
    {
        using var end = new CancellationTokenSource();
        Task<long>? remoteCommit = null;
        long remoteLsn = RemoteCommits.Unknown;
        while (true)
        {
            var (joinedOrLeft, changed) = (_membership.Next, cell.Changed);
            if (_entries is not [_, ..] entries) break;
            if (remoteCommit is { IsCompleted: true })
            {
                remoteLsn = await remoteCommit.ConfigureAwait(false);
                remoteCommit = null;
                _version++;
            }

            if (!NoteState(entries)) remoteCommit ??= remote.WaitAsync(cell, remoteLsn, end.Token);
            if (Choose(entries) is [_, ..] chosen) await ReadAsync(chosen).ConfigureAwait(false);
            await Task.WhenAny(joinedOrLeft, Task.Delay(entries.Min(static entry => entry.Follower.Spacing))).ConfigureAwait(false);
            await Task.WhenAny(joinedOrLeft, changed, remoteCommit ?? changed, UntilDue(entries) ?? changed).ConfigureAwait(false);
        }

        await end.CancelAsync().ConfigureAwait(false);
        if (remoteCommit is not null) await remoteCommit.ConfigureAwait(false);
    }

    /// <summary>Returns whether this node has a running replica, which tells it of commits.</summary>
    private bool NoteState(Entry[] entries)
    {
        var now = (cell.State, cell.IsRunning, cell.CommitLsn);
        if (now != _seen) _version++;
        _seen = now;
        foreach (var entry in entries)
        {
            if (entry.State == now.State) continue;
            entry.State = now.State;
            entry.Follower.Wake();
        }

        return now.IsRunning;
    }

    private List<Entry> Choose(Entry[] entries)
    {
        var (chosen, room, now) = (new List<Entry>(), IdlePerRead, Environment.TickCount64);
        for (int i = 0, start = _nextIdle; i < entries.Length; i++)
        {
            int index = (start + i) % entries.Length;
            var entry = entries[index];
            bool isIdle = now - entry.ChangedAt >= ActiveMillis;
            if (entry.Version == _version || now < entry.NextReadAt || (isIdle && room == 0)) continue;
            chosen.Add(entry);
            if (!isIdle) continue;
            room--;
            _nextIdle = index + 1;
        }

        return chosen;
    }

    /// <summary>Completes when a log may be read that still lacks the last commit. Null if there is none.</summary>
    private Task? UntilDue(Entry[] entries) =>
        entries.Where(entry => entry.Version != _version).Min(static entry => (long?)entry.NextReadAt) is { } dueAt
            ? Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, dueAt - Environment.TickCount64)))
            : null;

    private async Task ReadAsync(List<Entry> chosen)
    {
        long startedAt = Environment.TickCount64;
        var reading = chosen[0].Follower.Log.Local.ReadRootsAsync(chosen.Select(static entry => entry.Follower.Log));
        await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isDamaged = reading.Exception?.InnerException is PageLogException { Problem: PageLogProblem.Unreadable };
        if (isDamaged && chosen.Count > 1)
        {
            // One damaged head must not hide the commits of the other logs.
            foreach (var entry in chosen) await ReadAsync([entry]).ConfigureAwait(false);
            return;
        }

        foreach (var (i, entry) in chosen.Index())
        {
            entry.NextReadAt = reading.IsCompletedSuccessfully
                ? startedAt + (long)entry.Follower.Spacing.TotalMilliseconds
                : Environment.TickCount64 + (isDamaged ? DamagedMillis : UnavailableMillis);
            if (reading.IsCompletedSuccessfully) entry.Version = _version;
            entry.Compare(reading.IsCompletedSuccessfully ? reading.Result[i] : []);
        }
    }

    private sealed class Entry(PageLogFollower follower)
    {
        /// <summary>The stored head and release request.</summary>
        private byte[]?[] _roots = [];

        public PageLogFollower Follower => follower;

        public long ChangedAt { get; private set; } = Environment.TickCount64;

        public ShardState? State { get; set; }

        /// <summary>That of the watch, from before the last read that succeeded.</summary>
        public long Version { get; set; }

        public long NextReadAt { get; set; }

        /// <param name="found">Empty after a failure, which the follower then meets and reports itself.</param>
        public void Compare(byte[]?[] found)
        {
            if (found.Length == _roots.Length && found.Zip(_roots).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second))) return;
            _roots = found;
            ChangedAt = Environment.TickCount64;
            follower.Wake();
        }
    }
}
