using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.State;

namespace Cluster.Storage.Integrity.Checks;

/// <summary>
/// The stored block checksums of a data file (docs/formats/data-file.md#block-checksums). They are read only for a section that was
/// damaged before this process saw it. Without them, one bit would cost a replica that is alone all values of that section.
/// </summary>
internal static class SumsFile
{
    public const string Suffix = ".sums";
    private const ulong Magic = 0x3153425453554C43; // "CLUSTBS1"
    private const ushort Version = 1;

    /// <summary>Writes the missing files whose checksums are known, and deletes those of data files that are gone.</summary>
    public static void Update(IFileLayer files, string folder, DataFile[] live)
    {
        var stored = files.ListFiles(folder).Where(static name => Path.GetExtension(name) == Suffix).ToHashSet();
        var missing = Array.FindAll(live, file => !stored.Remove(file.Info.Name + Suffix));
        foreach (var orphan in stored)
            files.Delete(Path.Combine(folder, orphan));
        foreach (var file in missing)
        {
            var sections = file.Checked.Extents.All.Where(static extent => extent.Kind == ExtentKind.Section).ToList();
            if (sections.Exists(static section => section.Sums is null))
                continue;
            using var content = new MemoryStream();
            using var writer = new BinaryWriter(content);
            foreach (var section in sections)
            {
                writer.Write(section.Head);
                section.Sums!.Write(writer);
            }

            StateFile.Write(files, file.Checked.Path + Suffix, Magic, Version, content.GetBuffer().AsSpan(0, (int)content.Length));
        }
    }

    /// <summary>Null if the file is missing or damaged too.</summary>
    public static BlockSums? Find(IFileLayer files, string dataPath, Extent section)
    {
        byte[]? content = null;
        if (StateFile.IsDamaged(() => content = StateFile.Read(files, dataPath + Suffix, Magic, Version, out _)))
            return null;
        using var reader = new BinaryReader(new MemoryStream(content!));
        while (reader.ReadBytes(DataSection.Bytes) is var head && DataSection.TryRead(head, out var stored))
        {
            var sums = BlockSums.Read(reader, stored.Length);
            if (head.AsSpan().SequenceEqual(section.Head))
                return sums;
        }

        return null;
    }

    /// <summary>Returns whether it was damaged. The next <see cref="Update"/> writes it again.</summary>
    public static bool DeleteIfDamaged(IFileLayer files, string dataPath)
    {
        if (!StateFile.IsDamaged(() => StateFile.Read(files, dataPath + Suffix, Magic, Version, out _) ?? []))
            return false;
        files.Delete(dataPath + Suffix);
        return true;
    }
}
