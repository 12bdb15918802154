using System.Collections.Concurrent;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.State;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// A data folder in the making.
///
/// Invariants:
/// D1. The mark is durable before anything else is in the folder, and goes when all the rest is durable: a folder without it is whole or was never touched, and no node starts on one with it.
/// D2. Only a missing or empty folder is begun with, only the same restore is gone on with.
/// D3. Behind the last record that the mark names for a shard nothing is appended but what the new cluster needs, and only when every record up to there is there.
/// What a crash leaves: the mark, and for each shard a prefix of its records, or all of them and a part of what the new cluster needs, which is appended once.
/// </summary>
internal sealed class RestoreFolder : IDisposable
{
    private static readonly HashSet<string> Harmless = new(StringComparer.Ordinal) { DataFolderLock.LockFileName, DataFolderLock.PidFileName, RestoreMark.FileName + StateFile.TemporarySuffix, "lost+found" };

    private readonly RestoredFolderOptions _options;
    private readonly DataFolderLock _lock;
    private readonly ConcurrentDictionary<int, ShardReplicaState> _settled = [];

    private RestoreFolder(RestoredFolderOptions options, DataFolderLock @lock)
    {
        _options = options;
        _lock = @lock;
        Mark = RestoreMark.Read(options.Environment.Files, options.Folder);
    }

    /// <summary>Null: nothing was begun.</summary>
    public RestoreMark? Mark { get; private set; }

    /// <summary>Copies of archived files.</summary>
    public string Scratch => Path.Combine(_options.Folder, "restore.tmp");

    /// <summary>Creates the folder if it is missing. Blocks.</summary>
    /// <exception cref="RestoreFolderException">It holds something else.</exception>
    public static RestoreFolder Open(RestoredFolderOptions options)
    {
        var folder = new RestoreFolder(options, DataFolderLock.Acquire(options.Folder));
        try
        {
            if (folder.Mark is null && Directory.EnumerateFileSystemEntries(options.Folder).Select(Path.GetFileName).FirstOrDefault(static name => !Harmless.Contains(name!)) is { } other)
                throw new RestoreFolderException($"{options.Folder} is not empty (there is {other}): a restore never writes over anything, name a new folder"); // D2
            return folder;
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    /// <summary>D2.</summary>
    public void CheckSame(ArchiveRoot root, string request, bool keepExpired)
    {
        if (Mark is { } mark && (mark.Root != root || mark.Request != request || mark.KeepExpired != keepExpired))
            throw new RestoreFolderException($"{_options.Folder} holds an unfinished restore of cluster {mark.Root.Cluster} to {mark.Request}{(mark.KeepExpired ? " with expired keys" : "")}: ask for the same again to go on with it, or name a new folder");
    }

    public void Write(RestoreMark mark)
    {
        mark.Write(_options.Environment.Files, _options.Folder, _options.Environment.CrashPoints);
        Mark = mark;
    }

    public ShardFeed Feed(int shard, IReadOnlyList<AgeIdentity> identities, bool isLasting) =>
        new(_options.Environment, identities, Path.Combine(_options.Folder, _options.FolderOf(shard)), shard, Mark!.Cluster.Cluster, isLasting);

    /// <summary>Gives a shard that has all its records to the new cluster, and closes it. May be repeated after a crash. Blocks; several shards at once.</summary>
    public void Settle(ShardFeed feed, CancellationToken cancellation)
    {
        var environment = _options.Environment;
        var open = feed.Opened(cancellation);
        var term = new Term(open.Store.LastTerm.Value + 1);

        // This machine's clock may be wrong, so it stays out of the log.
        var now = open.Store.Log.LastTimestamp;
        if (Mark!.KeepExpired)
            new ExpiryLifting(open, term, now).Run(Mark.MomentOf(feed.Shard) + open.Store.ExpiryOffset, cancellation);
        var incarnation = _options.Identity.Settle(Mark.Cluster, open.Store, term, now);
        open.Commit();
        _settled[feed.Shard] = new ShardReplicaState(open.Store.LastTerm, null, incarnation);
        feed.Close();
        environment.CrashPoints.Reached("restore.shard-settled");
    }

    /// <summary>All shards are settled: the folder is that of a node from now on. Blocks.</summary>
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
}

/// <summary>The folder that was named cannot be restored to. Nothing in it was changed.</summary>
public sealed class RestoreFolderException(string message) : StorageException(message);
