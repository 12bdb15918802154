using System.Collections.Concurrent;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Keys;
using Cluster.Storage.State;

namespace Cluster.Archive.Restore;

/// <summary>
/// A data folder that is being restored.
/// Invariants:
/// D1 The mark is durable before anything else is written, and is removed once everything else is durable. A folder without it is complete
///   or untouched. No node starts on a folder with it.
/// D2 A restore starts only in a missing or empty folder, and only the same restore can resume there.
/// D3 After a shard's target record, only the new cluster's setup records are appended, and only once all earlier records exist.
/// A crash leaves the mark and, for each shard, a prefix of its restored and setup records. Setup records are appended only once.
/// </summary>
internal sealed class RestoreFolder : IDisposable
{
    private static readonly HashSet<string> Harmless = new(StringComparer.Ordinal)
    {
        DataFolderLock.LockFileName,
        DataFolderLock.PidFileName,
        RestoreMark.FileName + StateFile.TemporarySuffix,
        "lost+found"
    };

    private readonly RestoredFolderOptions _options;
    private readonly DataFolderLock _lock;
    private readonly ConcurrentDictionary<int, ShardReplicaState> _settled = [];
    private readonly ConcurrentQueue<ShardFeed> _feeds = [];
    private readonly bool _wasUntouched;

    private RestoreFolder(RestoredFolderOptions options, DataFolderLock @lock)
    {
        _options = options;
        _lock = @lock;
        Mark = RestoreMark.Read(options.Environment.Files, options.Folder);
        _wasUntouched = Mark is null;
    }

    /// <summary>Null if no restore has started.</summary>
    public RestoreMark? Mark { get; private set; }

    /// <summary>The folder for downloaded files.</summary>
    public string Scratch => Path.Combine(_options.Folder, "restore.tmp");

    /// <summary>Creates the folder if it is missing. Blocks.</summary>
    /// <exception cref="RestoreFolderException">It holds something else.</exception>
    public static RestoreFolder Open(RestoredFolderOptions options)
    {
        var folder = new RestoreFolder(options, DataFolderLock.Acquire(options.Folder));
        try
        {
            if (folder.Mark is null
                && Directory.EnumerateFileSystemEntries(options.Folder)
                .Select(Path.GetFileName)
                .FirstOrDefault(static name => !Harmless.Contains(name!)) is { } other)
                throw new RestoreFolderException(
                    $"{options.Folder} is not empty (it contains {other}). A restore never overwrites data: choose a new folder"); // D2
            return folder;
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    /// <summary>Rejects an attempt to resume with a different restore (D2).</summary>
    public void CheckSame(ArchiveRoot root, string request, bool keepExpired)
    {
        if (Mark is { } mark && (mark.Root != root || mark.Request != request || mark.KeepExpired != keepExpired))
            throw new RestoreFolderException(
                $"{_options.Folder} holds an unfinished restore of cluster {mark.Root.Cluster} to {mark.Request}"
                + $"{(mark.KeepExpired ? " with expired keys" : "")}: "
                + "repeat that restore to resume it, or choose a new folder");
    }

    public void Write(RestoreMark mark)
    {
        mark.Write(_options.Environment.Files, _options.Folder, _options.Environment.CrashPoints);
        Mark = mark;
    }

    public ShardFeed Feed(int shard, IReadOnlyList<AgeIdentity> identities, bool isLasting)
    {
        var path = Path.Combine(_options.Folder, _options.FolderOf(shard));
        var feed = new ShardFeed(_options.Environment, identities, path, shard, Mark!.Cluster.Cluster, isLasting);
        _feeds.Enqueue(feed);
        return feed;
    }

    /// <summary>
    /// Frees the folder for any restore, unless it has got a record. An archive that no key opens may be the wrong one. No feed may be at
    /// work, and none can be used afterwards. Blocks.
    /// </summary>
    public void AbandonIfEmpty()
    {
        if (!_wasUntouched || Mark is null || _feeds.Any(static feed => feed.HasHadRecords))
            return;
        foreach (var feed in _feeds)
            feed.Discard();
        var files = _options.Environment.Files;
        files.DeleteFolder(Scratch);
        files.SyncFolder(_options.Folder);
        RestoreMark.Remove(files, _options.Folder); // D1
        Mark = null;
    }

    /// <summary>
    /// Assigns a fully restored shard to the new cluster and closes it. Can be repeated after a crash, and run for several shards in
    /// parallel. Blocks.
    /// </summary>
    public void Settle(ShardFeed feed, CancellationToken cancellation)
    {
        var environment = _options.Environment;
        var open = feed.Opened(cancellation);
        var term = new Term(open.Store.LastTerm.Value + 1);

        // This machine's clock may be wrong, so it stays out of the log.
        var now = open.Store.Log.LastTimestamp;
        Reopen(open, feed.Shard, term, now);
        if (Mark!.KeepExpired)
            new ExpiryRemover(open, term, now, _options).Run(Mark.MomentOf(feed.Shard) + open.Store.ExpiryOffset, cancellation);
        var incarnation = _options.Identity.Settle(Mark.Cluster, open.Store, term, now);
        open.Commit();
        _settled[feed.Shard] = new ShardReplicaState(open.Store.LastTerm, null, incarnation);
        feed.Close();
        environment.CrashPoints.Reached("restore.shard-settled");
    }

    /// <summary>Turns the folder into a node's data folder once all shards are settled. Blocks.</summary>
    public void Finish()
    {
        var environment = _options.Environment;
        NodeStateFile.Create(environment, _options.Folder, Mark!.Cluster.Node, Mark.Cluster.Cluster, _settled);
        environment.CrashPoints.Reached("restore.node-state");
        _options.Identity.Found(Mark.Cluster, environment, _options.Folder);
        environment.CrashPoints.Reached("restore.founded");
        environment.Files.DeleteFolder(Scratch);
        RestoreMark.Remove(environment.Files, _options.Folder); // D1
        Mark = null;
    }

    public void Dispose() => _lock.Dispose();

    /// <summary>Ends the shard's part in a move, so that it serves.</summary>
    private void Reopen(RestoringShard open, int shard, Term term, long timestamp)
    {
        var (mark, isChild) = (StoredMark.Of(open.Store), Mark!.Cluster.IsChild(shard));
        if (mark.Phase == MovePhase.Filling || (mark.Phase == MovePhase.None && isChild && Mark.Shards.ContainsKey(shard)))
            throw new RestoreFolderException(
                $"{ArchiveNames.Shard(shard)} has only a part of its keys, from a move: restore another moment");
        if (StoredMark.Opened(mark, isChild, Mark.Cluster.History?.Newest ?? 0) is not { } opened)
            return;
        while (open.Store.AppendPut(term, timestamp, session: default, MoveMark.Key, opened.ToValue()) is { Appended: false } refused)
            open.Wait(refused.Refusal);
        open.Commit();
    }
}
