using System.Buffers.Binary;
using System.Text;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.State;

namespace Cluster.Storage.Log.Truncation;

/// <summary>
/// The intent to truncate a log after <see cref="Keep"/>. It is durable before any file changes, so recovery can complete an interrupted
/// truncation. Every step is idempotent.
/// A truncation inside a batch replaces the batch header with one that covers the kept records. The intent contains the new header, so a
/// torn write of it can be repaired.
/// </summary>
internal sealed record TruncationIntent
{
    public const string FileName = "cut.intent";

    private const ulong Magic = 0x31544E4954554C43; // "CLUTINT1"
    private const ushort Version = 1;

    public required Lsn Keep { get; init; }

    /// <summary>The first LSN of the segment to shorten; None if only whole segments are removed.</summary>
    public required Lsn Shortened { get; init; }

    /// <summary>Length of that segment's file afterwards.</summary>
    public required long Length { get; init; }

    /// <summary>The offset of the batch header to replace.</summary>
    public required long HeaderOffset { get; init; }

    /// <summary>The new header; empty if the truncation falls between batches.</summary>
    public required byte[] Header { get; init; }

    /// <summary>The temporary name of a complete, synced segment that continues after Keep; empty if there is none.</summary>
    public string Replacement { get; init; } = "";

    public static void Finish(IFileLayer files, string folder, ShardStateFile state, ICrashPoints crashPoints)
    {
        if (Load(files, folder) is not { } intent)
            return;

        // The intent may be readable although its folder sync failed. Make it durable again before acting on it.
        intent.Save(files, folder, crashPoints);
        intent.Apply(files, folder, state, crashPoints);
    }

    public void Save(IFileLayer files, string folder, ICrashPoints crashPoints)
    {
        var replacement = Encoding.UTF8.GetBytes(Replacement);
        var content = new byte[40 + Header.Length + replacement.Length];
        BinaryPrimitives.WriteInt64LittleEndian(content, Keep.Value);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(8), Shortened.Value);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(16), Length);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(24), HeaderOffset);
        BinaryPrimitives.WriteInt32LittleEndian(content.AsSpan(32), Header.Length);
        BinaryPrimitives.WriteInt32LittleEndian(content.AsSpan(36), replacement.Length);
        Header.CopyTo(content, 40);
        replacement.CopyTo(content, 40 + Header.Length);
        StateFile.Write(files, Path.Combine(folder, FileName), Magic, Version, content, crashPoints);
    }

    /// <summary><paramref name="state"/> is null only during a repair, which creates the state file afterwards.</summary>
    public void Apply(IFileLayer files, string folder, ShardStateFile? state, ICrashPoints crashPoints)
    {
        // Always write: the cached page may come from a save whose sync failed, while the disk still has an older, higher LSN.
        state?.Save(state.Current with { Synced = Lsn.Min(state.Current.Synced, Keep), Commit = Lsn.Min(state.Current.Commit, Keep) });
        crashPoints.Reached("cut.synced-lowered");
        UnlinkLater(files, folder, crashPoints);
        if (!Shortened.IsNone)
            Shorten(files, folder, crashPoints);
        if (Replacement.Length > 0)
            PutReplacement(files, folder, crashPoints);
        files.Delete(Path.Combine(folder, FileName));
        files.SyncFolder(folder);
        crashPoints.Reached("cut.done");
    }

    /// <summary>Whether a truncation is unfinished. Throws <see cref="StateFileException"/> if its intent is unreadable.</summary>
    public static bool Exists(IFileLayer files, string folder) => Load(files, folder) is not null;

    internal static TruncationIntent? Load(IFileLayer files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        var content = StateFile.Read(files, path, Magic, Version, out _);
        if (content is null)
            return null;
        if (content.Length < 40)
            throw new StateFileException(path, "it is too short");
        var header = BinaryPrimitives.ReadInt32LittleEndian(content.AsSpan(32));
        var replacement = BinaryPrimitives.ReadInt32LittleEndian(content.AsSpan(36));
        if (header is not (0 or BatchHeader.Bytes) || replacement < 0 || content.Length != 40 + header + replacement)
            throw new StateFileException(path, "its fields are inconsistent");
        return new TruncationIntent
        {
            Keep = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(content)),
            Shortened = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(8))),
            Length = BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(16)),
            HeaderOffset = BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(24)),
            Header = content[40..(40 + header)],
            Replacement = Encoding.UTF8.GetString(content, 40 + header, replacement),
        };
    }

    /// <summary>Unlinks the newest segment first, so that a crash never leaves a gap.</summary>
    private void UnlinkLater(IFileLayer files, string folder, ICrashPoints crashPoints)
    {
        var replacement = ReplacementName?.ToString();
        var later = new List<SegmentName>();
        foreach (var file in files.ListFiles(folder))
        {
            if (SegmentName.TryParse(file, out var name) && name.First > Keep && file != replacement)
                later.Add(name);
        }

        later.Sort(static (left, right) => right.First.CompareTo(left.First));
        foreach (var name in later)
        {
            files.Delete(Path.Combine(folder, name.ToString()));
            files.SyncFolder(folder);
            crashPoints.Reached("cut.segment-unlinked");
        }
    }

    private void Shorten(IFileLayer files, string folder, ICrashPoints crashPoints)
    {
        foreach (var entry in files.ListFiles(folder))
        {
            if (!SegmentName.TryParse(entry, out var name) || name.First != Shortened)
                continue;
            using (var file = files.Open(Path.Combine(folder, entry), FileOpening.Write))
            {
                if (Header.Length > 0)
                    file.Write(HeaderOffset, Header);
                crashPoints.Reached("cut.header-written");
                file.Truncate(Length);
                crashPoints.Reached("cut.truncated");
                file.Sync();
            }

            crashPoints.Reached("cut.synced");
            var target = new SegmentName(Shortened, Keep).ToString();
            if (entry != target)
                files.Rename(Path.Combine(folder, entry), Path.Combine(folder, target));
            files.SyncFolder(folder);
            crashPoints.Reached("cut.renamed");
            return;
        }
    }

    private SegmentName? ReplacementName => Replacement.Length == 0 ? null : new SegmentName(Keep.Next, Lsn.None);

    private void PutReplacement(IFileLayer files, string folder, ICrashPoints crashPoints)
    {
        // If the file is missing, an earlier attempt has already renamed it.
        var source = Path.Combine(folder, Replacement);
        if (files.FileExists(source))
            files.Rename(source, Path.Combine(folder, ReplacementName!.Value.ToString()));
        files.SyncFolder(folder);
        crashPoints.Reached("cut.replacement-renamed");
    }
}
