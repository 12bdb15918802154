using Cluster.ObjectStores.Age;
using Cluster.Platform.Checksums;
using Cluster.Platform.Files;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Lz4;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;

namespace Cluster.Archive.Restore;

/// <summary>
/// Unpacks an archived snapshot into a durable shard folder for a new cluster. Only the file headers and the manifest change, to name that
/// cluster. <see cref="ShardReplacement"/> then installs the folder. Blocks.
/// </summary>
internal sealed class SnapshotUnpacker(StorageEnvironment environment, string folder, Guid cluster)
{
    private const int CopyBytes = 1 << 20;

    private readonly IFileLayer _files = environment.Files;
    private readonly string _folder = folder;
    private readonly byte[] _buffer = new byte[CopyBytes];

    /// <exception cref="ArchiveException">The content does not match its metadata.</exception>
    public void Run(LocalCopies copies, ArchiveObject value, IReadOnlyList<AgeIdentity> identities, CancellationToken cancellation)
    {
        _files.DeleteFolder(_folder);
        _files.CreateFolder(_folder);
        using var content = SnapshotParts.Of(copies, value, identities, cancellation);
        try
        {
            var manifest = ReadManifest(content, value);
            ShardManifest? merged = null;
            var infos = new Dictionary<string, DataFileInfo>(StringComparer.Ordinal);
            foreach (var file in manifest.Files)
            {
                if (file.Kind == SnapshotFileKind.ShardManifest)
                    infos = (merged = ReadMerged(content, file, value)).Files.ToDictionary(
                        static info => info.Name, StringComparer.Ordinal);
                else if (file.Kind == SnapshotFileKind.Segment)
                    Copy(content, file, value, Segment(content, value));
                else if (infos.TryGetValue(file.Name, out var info))
                    infos[file.Name] = info with { Checksum = CopyData(content, file, value, info.Checksum) };
                else
                    throw new ArchiveException(value.Name, $"its file {file.Name} is not listed in its manifest");
            }

            if (merged is not null)
                ShardManifestFile.Write(
                    _files, _folder, merged with { ClusterId = cluster, Files = [.. merged.Files.Select(info => infos[info.Name])] });
            ShardStateFile.Create(_files, _folder, new ShardFolderState(manifest.Shard, cluster, environment.BootId, FsyncMode.Always,
                ClosedCleanly: true, Doubtful: false, manifest.Last, manifest.Last));
        }
        catch (Exception error) when (error is SnapshotException or StateFileException or Lz4Exception
            || error is AgeException { Problem: not AgeProblem.NoMatch })
        {
            throw new ArchiveException(value.Name, error.Message, error);
        }

        _files.SyncFolder(_folder);
        environment.CrashPoints.Reached("restore.unpacked");
    }

    public static SnapshotManifest ReadManifest(Stream content, ArchiveObject value)
    {
        var prefix = new byte[SnapshotManifestCodec.PrefixBytes];
        Fill(content, prefix, value);
        var bytes = new byte[Math.Max(SnapshotManifestCodec.LengthOf(prefix), prefix.Length)];
        prefix.CopyTo(bytes, 0);
        Fill(content, bytes.AsSpan(prefix.Length), value);
        var manifest = SnapshotManifest.Decode(bytes, value.Name);
        var range = value.Ranges[0];
        return manifest.ClusterId == value.ClusterId && manifest.Shard == range.Shard && manifest.Last == range.Last
            && manifest.Digest == range.Marks[0].Digest && manifest.Files.All(static file => file.IsValid)
            ? manifest
            : throw new ArchiveException(value.Name, "its manifest does not match its side object");
    }

    private ShardManifest ReadMerged(Stream content, SnapshotFile file, ArchiveObject value)
    {
        if (file.Length > StateFile.HeaderBytes + StateFile.ContentBytesMax)
            throw new ArchiveException(value.Name, $"its {file.Name} has {file.Length} bytes");
        var bytes = new byte[file.Length];
        Fill(content, bytes, value);

        // Write it out so that the normal reader can parse it. The new cluster's manifest replaces it at the end.
        using (var target = _files.Open(Path.Combine(_folder, file.Name), FileOpening.Create))
            target.Write(0, bytes);
        return ShardManifestFile.Read(_files, _folder)!;
    }

    private byte[] Segment(Stream content, ArchiveObject value)
    {
        var header = new byte[SegmentHeader.Bytes];
        Fill(content, header, value);
        if (!SegmentHeader.TryRead(header, out var found))
            throw new ArchiveException(value.Name, "one of its segments has an invalid header");
        (found with { ClusterId = cluster }).Write(header);
        return header;
    }

    /// <summary>Verifies the original checksum while copying, and returns the new file's checksum.</summary>
    private uint CopyData(Stream content, SnapshotFile file, ArchiveObject value, uint checksum)
    {
        var header = new byte[DataFileHeader.Bytes];
        Fill(content, header, value);
        var before = Crc32C.Update(~0u, header);
        if (!DataFileHeader.TryRead(header, out var found))
            throw new ArchiveException(value.Name, $"its file {file.Name} has an invalid header");
        (found with { ClusterId = cluster }).Write(header);
        var after = Crc32C.Update(~0u, header);
        Copy(content, file, value, header, bytes => (before, after) = (Crc32C.Update(before, bytes), Crc32C.Update(after, bytes)));
        return ~before == checksum ? ~after : throw new ArchiveException(value.Name,
            $"its file {file.Name} does not match the checksum in the manifest");
    }

    private void Copy(Stream content, SnapshotFile file, ArchiveObject value, byte[] header, Action<ReadOnlySpan<byte>>? sees = null)
    {
        using var target = _files.Open(Path.Combine(_folder, file.Name), FileOpening.Create);
        target.Write(0, header);
        for (long written = header.Length; written < file.Length;)
        {
            var part = _buffer.AsSpan(0, (int)Math.Min(_buffer.Length, file.Length - written));
            Fill(content, part, value);
            sees?.Invoke(part);
            target.Write(written, part);
            written += part.Length;
        }

        target.Sync();
    }

    public static void Fill(Stream content, Span<byte> target, ArchiveObject value)
    {
        if (content.ReadAtLeast(target, target.Length, throwOnEndOfStream: false) < target.Length)
            throw new ArchiveException(value.Name, "its content is truncated");
    }
}
