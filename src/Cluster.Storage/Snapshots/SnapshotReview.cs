namespace Cluster.Storage.Snapshots;

/// <summary>
/// Describes, for an operator, the snapshot files and folders next to a shard folder. Changes nothing and does not verify the received
/// files.
/// </summary>
internal static class SnapshotReview
{
    /// <param name="shardFolder">The shard's own folder, whether it exists or not.</param>
    /// <returns>The name and description of each item. Whole is false if the item prevents the shard from opening.</returns>
    public static IReadOnlyList<(string Name, string Text, bool Whole)> Of(IFileLayer files, string shardFolder)
    {
        var found = new List<(string, string, bool)>();
        if (files.FileExists(SnapshotFolder.Intent(shardFolder)))
            found.Add(Intent(files, shardFolder));
        if (files.FolderExists(SnapshotFolder.Incoming(shardFolder)))
            found.Add(
                (Path.GetFileName(SnapshotFolder.Incoming(shardFolder)), Incoming(files, SnapshotFolder.Incoming(shardFolder)), true));
        if (files.FolderExists(SnapshotFolder.Replaced(shardFolder)))
            found.Add((Path.GetFileName(SnapshotFolder.Replaced(shardFolder)),
                "the replica that a snapshot replaced; it is deleted once the new one has opened", true));
        return found;
    }

    private static (string Name, string Text, bool Whole) Intent(IFileLayer files, string shardFolder)
    {
        var name = Path.GetFileName(SnapshotFolder.Intent(shardFolder));
        try
        {
            var intent = InstallIntent.Load(files, shardFolder)!;
            return (name,
                $"a snapshot that ends with LSN {intent.Last} is being installed; the next start completes the installation", true);
        }
        catch (StateFileException error)
        {
            return (name, $"DAMAGED: {error.Message}", false);
        }
    }

    private static string Incoming(IFileLayer files, string incoming)
    {
        try
        {
            if (ReceiveState.LoadManifest(files, incoming, out _) is not { } manifest)
                return "a snapshot whose manifest has not arrived; the transfer will restart";
            var position = ReceiveState.LoadPosition(files, incoming, manifest);
            var bytes = position.Offset;
            for (var i = 0; i < position.File - 1; i++)
                bytes += manifest.Files[i].Length;
            var text =
                $"snapshot {manifest.Id} that ends with LSN {manifest.Last}, "
                + $"made {DateTimeOffset.UnixEpoch.AddTicks(manifest.CreatedAt * TimeSpan.TicksPerMicrosecond):u}";
            return bytes == manifest.FileBytes
                ? $"{text}: received, not yet verified and installed"
                : $"{text}: {bytes} of {manifest.FileBytes} bytes received; the transfer can resume";
        }
        catch (StorageException error) when (error is StateFileException or SnapshotException)
        {
            return $"a snapshot transfer that cannot be resumed and will restart: {error.Message}";
        }
    }
}
