using Cluster.Storage.Log;

namespace Cluster.Archive.Restore;

/// <summary>
/// Replaces or deletes a shard's folder by renames. After a crash and <see cref="Recover"/> the folder is the whole old shard or the
/// whole new one. The shard must be closed. Blocks.
/// </summary>
internal sealed class ShardReplacement(StorageEnvironment environment, string folder)
{
    private readonly string _complete = folder + ".unpacked";
    private readonly string _discarded = folder + ".discarded";

    /// <summary>Where the new shard is built.</summary>
    public string Staging { get; } = folder + ".unpacking";

    /// <summary>The durable content of <see cref="Staging"/> becomes the shard.</summary>
    public void Commit()
    {
        Move(Staging, _complete, "restore.snapshot-complete");
        Recover();
    }

    /// <summary>Finishes a replacement that was committed, and deletes the remains of any other.</summary>
    public void Recover()
    {
        environment.Files.DeleteFolder(Staging);
        environment.Files.DeleteFolder(_discarded);
        if (!environment.Files.FolderExists(_complete))
            return;
        Discard();
        Move(_complete, folder, "restore.snapshot-in-place");
    }

    public void Discard()
    {
        if (!environment.Files.FolderExists(folder))
            return;
        Move(folder, _discarded, "restore.discarded");
        environment.Files.DeleteFolder(_discarded);
    }

    private void Move(string from, string to, string crashPoint)
    {
        environment.Files.Rename(from, to);
        environment.Files.SyncFolder(Path.GetDirectoryName(folder)!);
        environment.CrashPoints.Reached(crashPoint);
    }
}
