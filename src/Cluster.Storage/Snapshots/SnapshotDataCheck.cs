using System.Buffers;
using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.State;

namespace Cluster.Storage.Snapshots;

/// <summary>
/// Verifies the merged part of a snapshot: the shard manifest and every byte of its data files. All damage is reported as a
/// <see cref="SnapshotException"/>.
/// </summary>
internal sealed class SnapshotDataCheck(SnapshotManifest manifest, IFileLayer files, string folder)
{
    private const int BlockBytes = 1 << 20;

    /// <summary>Reads the shard manifest and checks that it lists exactly the snapshot's data files. Null if nothing was merged.</summary>
    public ShardManifest? ReadMerged()
    {
        var path = Path.Combine(folder, ShardManifestFile.FileName);
        ShardManifest? merged = null;
        var named = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var entry in manifest.Files)
        {
            if (entry.Kind == SnapshotFileKind.ShardManifest)
                merged = Read(path);
            else if (entry.Kind == SnapshotFileKind.Data)
                named.Add(entry.Name, entry.Length);
        }

        foreach (var info in merged?.Files ?? [])
        {
            if (!named.Remove(info.Name, out var length) || length != info.Bytes)
                throw new SnapshotException(SnapshotProblem.Damaged, path, 0,
                    $"it lists {info.Name} with {info.Bytes} bytes, but the snapshot does not");
        }

        foreach (var other in named.Keys)
            throw new SnapshotException(SnapshotProblem.Damaged, Path.Combine(folder, other), 0, "it is not listed in the shard manifest");
        return merged;
    }

    /// <summary>Verifies the whole-file checksum, the section checksums that readers rely on, and the content.</summary>
    public void DataFile(in DataFileInfo info, IDataFile file, Action<long> report)
    {
        CheckWhole(info, file, report);
        try
        {
            using var reader = DataFileReader.Open(file, info, manifest.Shard, manifest.ClusterId, values: true);
            while (reader.TryNext())
            {
                report(info.Bytes);
                for (var index = reader.Index; !index.IsEmpty;)
                {
                    var entry = reader.Take(ref index);
                    if (entry.Kind != DataEntryKind.Tombstone)
                        reader.Operation(entry, out _);
                }
            }
        }
        catch (WalCorruptException error)
        {
            throw new SnapshotException(SnapshotProblem.Damaged, file.Path, error.Offset, error.Reason);
        }
    }

    private static void CheckWhole(in DataFileInfo info, IDataFile file, Action<long> report)
    {
        var block = ArrayPool<byte>.Shared.Rent(BlockBytes);
        try
        {
            var running = ~0u;
            for (long offset = 0; offset < info.Bytes;)
            {
                var count = file.Read(offset, block.AsSpan(0, (int)Math.Min(block.Length, info.Bytes - offset)));
                if (count == 0)
                    throw new SnapshotException(SnapshotProblem.Damaged, file.Path, offset, "the file is truncated");
                running = Crc32C.Update(running, block.AsSpan(0, count));
                offset += count;
                report(offset);
            }

            if (~running != info.Checksum)
                throw new SnapshotException(SnapshotProblem.Damaged, file.Path, 0, "file checksum mismatch");
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(block);
        }
    }

    private ShardManifest Read(string path)
    {
        ShardManifest? merged;
        try
        {
            merged = ShardManifestFile.Read(files, folder);
            merged?.SlotTable(path);
        }
        catch (StateFileException error)
        {
            throw new SnapshotException(SnapshotProblem.Damaged, path, 0, error.Reason);
        }

        if (merged is null)
            throw new SnapshotException(SnapshotProblem.Damaged, path, 0, "it is missing");
        if (merged.ClusterId != manifest.ClusterId || merged.Shard != manifest.Shard)
            throw new SnapshotException(
                SnapshotProblem.Foreign, path, 0, $"it belongs to shard {merged.Shard} of cluster {merged.ClusterId}");
        if (merged.RegardedCommit > manifest.Last)
            throw new SnapshotException(SnapshotProblem.Damaged, path, 0,
                $"its data files need the log up to LSN {merged.RegardedCommit}, beyond the end of the snapshot");
        return merged;
    }
}
