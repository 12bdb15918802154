using Cluster.Storage.Log.Folder;
using Cluster.Storage.State;

namespace Cluster.Storage.Snapshots;

/// <summary>
/// Verifies every byte of a received snapshot without changing it (S17). A snapshot that passes opens as this shard, with the manifest's
/// last LSN, digest and configuration.
/// </summary>
internal sealed class SnapshotVerifier
{
    private readonly IFileLayer _files;
    private readonly string _folder;
    private readonly SnapshotManifest _manifest;
    private readonly Action<long, long>? _progress;
    private readonly CancellationToken _cancellation;
    private long _bytesDone;

    private SnapshotVerifier(
        IFileLayer files, string folder, SnapshotManifest manifest, Action<long, long>? progress, CancellationToken cancellation)
    {
        _files = files;
        _folder = folder;
        _manifest = manifest;
        _progress = progress;
        _cancellation = cancellation;
    }

    /// <param name="options">The shard whose incoming folder is verified.</param>
    /// <param name="progress">Periodically receives the bytes read and the total.</param>
    /// <returns>The verified manifest.</returns>
    /// <exception cref="SnapshotException">Damaged, Foreign, Unsupported or Incomplete; names file and offset.</exception>
    /// <exception cref="StateFileException">The manifest or the receiver's state cannot be read.</exception>
    /// <exception cref="StorageFailedException">The disk fails.</exception>
    public static SnapshotManifest Verify(
        SnapshotReceiveOptions options, Action<long, long>? progress = null, CancellationToken cancellation = default)
    {
        var files = options.Environment.Files;
        var folder = options.Incoming;
        var path = Path.Combine(folder, SnapshotFolder.ManifestName);
        if (!files.FolderExists(folder) || ReceiveState.LoadManifest(files, folder, out _) is not { } manifest)
            throw new SnapshotException(SnapshotProblem.Incomplete, path, 0, "there is no snapshot");
        if (manifest.ClusterId != options.ClusterId || manifest.Shard != options.Shard
            || manifest.RecoveryGeneration != options.RecoveryGeneration)
            throw new SnapshotException(SnapshotProblem.Foreign, path, 20,
                $"it belongs to shard {manifest.Shard}, cluster {manifest.ClusterId}, recovery generation {manifest.RecoveryGeneration}");
        var position = ReceiveState.LoadPosition(files, folder, manifest);
        if (position.File <= manifest.Files.Count)
            throw new SnapshotException(SnapshotProblem.Incomplete, path, 0, $"it is incomplete: received only up to {position}");
        new SnapshotVerifier(files, folder, manifest, progress, cancellation).Run();
        return manifest;
    }

    private void Run()
    {
        CheckNames();
        var data = new SnapshotDataCheck(_manifest, _files, _folder);
        var merged = data.ReadMerged();
        var infos = merged?.Files.ToDictionary(static info => info.Name, StringComparer.Ordinal);
        var check = new SnapshotLogCheck(_manifest, merged);
        foreach (var entry in _manifest.Files)
        {
            using var file = _files.Open(Path.Combine(_folder, entry.Name), FileOpening.Read);
            if (file.Length != entry.Length)
                throw new SnapshotException(SnapshotProblem.Damaged, file.Path, Math.Min(file.Length, entry.Length),
                    $"its length is {file.Length}, expected {entry.Length}");
            if (entry.Kind == SnapshotFileKind.Segment)
                check.Segment(entry, file, Report);
            else if (entry.Kind == SnapshotFileKind.Data)
                data.DataFile(infos![entry.Name], file, Report);
            _bytesDone += entry.Length;
        }

        check.End(Path.Combine(_folder, SnapshotFolder.ManifestName));
    }

    /// <summary>The folder must hold exactly the manifest's files, because the shard would open any extra file too.</summary>
    private void CheckNames()
    {
        var expected = new HashSet<string>(StringComparer.Ordinal);
        foreach (var entry in _manifest.Files)
        {
            if (!expected.Add(entry.Name))
                throw new SnapshotException(SnapshotProblem.Damaged, Path.Combine(_folder, entry.Name), 0,
                    "it is listed twice in the manifest");
        }

        foreach (var name in _files.ListFiles(_folder))
        {
            var isOwn = name is SnapshotFolder.ManifestName or SnapshotFolder.ReceiveStateName or ShardStateFile.FileName
                || name.EndsWith(StateFile.TemporarySuffix, StringComparison.Ordinal);
            if (!expected.Remove(name) && !isOwn)
                throw new SnapshotException(SnapshotProblem.Damaged, Path.Combine(_folder, name), 0, "it is not listed in the manifest");
        }

        foreach (var missing in expected)
            throw new SnapshotException(SnapshotProblem.Damaged, Path.Combine(_folder, missing), 0, "it is missing");
    }

    private void Report(long bytesInFile)
    {
        _cancellation.ThrowIfCancellationRequested();
        _progress?.Invoke(_bytesDone + bytesInFile, _manifest.FileBytes);
    }
}
