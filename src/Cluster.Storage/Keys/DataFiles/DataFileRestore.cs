using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.State;
using Cluster.Storage.Store;

namespace Cluster.Storage.Keys.DataFiles;

/// <summary>
/// Loads the manifest, then the indexes of its data files in LSN order, into the directory. Reads no values. A missing or corrupt file
/// fails recovery, because its records may exist nowhere else.
/// </summary>
internal static class DataFileRestore
{
    private const int ChangesPerCall = 128;

    /// <summary>Null if nothing was ever merged. Throws <see cref="StateFileException"/> or <see cref="WalCorruptException"/>.</summary>
    public static ShardManifest? Run(KeyState state, ShardStoreOptions options, IOpeningProgress progress)
    {
        var log = options.Log;
        var files = log.Environment.Files;
        if (ShardManifestFile.Read(files, log.Folder) is not { } manifest)
            return null;
        if (manifest.ClusterId != log.ClusterId || manifest.Shard != log.Shard)
            throw new ShardFolderException(
                ShardFolderProblem.Foreign, log.Folder,
                $"{ShardManifestFile.FileName} in {log.Folder} belongs to shard {manifest.Shard} of cluster {manifest.ClusterId}.");
        var entries = manifest.Files.Sum(static file => file.Entries);
        state.Directory.Expect(state.HintSource?.ExpectedKeys(entries) ?? 0);
        progress.Expect(manifest.Files.Sum(static file => file.Bytes));
        var live = new DataFile[manifest.Files.Count];
        try
        {
            for (var i = 0; i < live.Length; i++)
            {
                live[i] = Open(state.DataFiles, log, manifest.Files[i], out var reader);
                using (reader)
                    Load(state, live[i], reader, progress);
            }
        }
        catch
        {
            foreach (var file in live)
                file?.Release();
            throw;
        }

        state.DataFiles.Replace(live);
        return manifest;
    }

    /// <summary>Deletes data files that the manifest does not list: the output or the sources of an interrupted merge.</summary>
    public static void DeleteLeftovers(IFileLayer files, string folder, ShardManifest? manifest)
    {
        foreach (var name in files.ListFiles(folder))
        {
            if (DataFileInfo.IsName(name) && manifest?.Files.Any(file => file.Name == name) != true)
                files.Delete(Path.Combine(folder, name));
        }
    }

    /// <summary>Opens a file listed in the manifest and validates its header and footer.</summary>
    private static DataFile Open(DataFileTable table, ShardLogOptions log, in DataFileInfo info, out DataFileReader reader)
    {
        var (files, path) = (log.Environment.Files, Path.Combine(log.Folder, info.Name));
        if (!files.FileExists(path))
            throw new WalCorruptException(path, 0, info.First, $"it is missing, although {ShardManifestFile.FileName} lists it");
        var file = files.Open(path, FileOpening.Read);
        try
        {
            reader = DataFileReader.Open(file, info, log.Shard, log.ClusterId, values: false);
            var found = new WrittenDataFile(info, reader.Footer.ValueBytes, reader.Footer.Tombstones, new ExtentTable());
            Span<byte> header = stackalloc byte[DataFileHeader.Bytes];
            new DataFileHeader(log.Shard, info.Id, info.First, log.ClusterId).Write(header);
            found.Extents.Add(Extent.OfFrame(0, header));
            return found.Attach(file, table.NextNumber(), log);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Values are skipped but count towards the progress.</summary>
    private static void Load(KeyState state, DataFile file, DataFileReader reader, IOpeningProgress progress)
    {
        Span<DirectoryOperation> changes = stackalloc DirectoryOperation[ChangesPerCall];
        var count = 0;
        for (var before = 0L; reader.TryNext(); before = reader.Offset)
        {
            progress.Advance(reader.Offset - before);
            file.Checked.Extents.Add(reader.SectionExtent());
            for (var index = reader.Index; !index.IsEmpty;)
            {
                var entry = reader.Take(ref index);
                var hash = state.Hash(entry.Key);
                changes[count++] = entry.Kind == DataEntryKind.Tombstone
                    ? DirectoryOperation.Remove(hash)
                    : DirectoryOperation.Put(hash, checked((uint)(reader.ValuesOffset + entry.Offset)), entry.OperationLength,
                        entry.HasExpiry, entry.ExpiresAt, entry.Tag);
                if (count < ChangesPerCall)
                    continue;
                state.Directory.Apply(file.Number, changes);
                count = 0;
            }
        }

        state.Directory.Apply(file.Number, changes[..count]);
        Span<byte> footer = stackalloc byte[DataFileFooter.Bytes];
        reader.Footer.Write(footer);
        file.Checked.Extents.Add(Extent.OfFrame(reader.Offset, footer));
        progress.Advance(DataFileFooter.Bytes);
    }
}
