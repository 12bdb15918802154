using System.Globalization;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.Log.Truncation;
using Cluster.Storage.State;

namespace Cluster.Storage.Repair;

/// <summary>
/// The result of a repair. At least the records from LostFrom to LostThrough are lost; LostFrom is None if no loss is known.
/// </summary>
internal sealed record LogRepairReport(Lsn Kept, Lsn LostFrom, Lsn LostThrough, string? CopyFolder, bool StateRebuilt, bool Counts);

/// <summary>The folder cannot be repaired; the message says what to do instead. Nothing was changed.</summary>
internal sealed class LogRepairException(string message) : StorageException(message);

/// <summary>
/// Makes a corrupt shard folder usable by truncating its log before the damage. Runs only on an operator's command, while no process uses
/// the folder. Files are backed up before they change. After a crash, run the repair again.
/// The replica may then lack records that it acknowledged, so it is marked before the truncation. It neither votes nor counts towards a
/// quorum until a leader gives it a new incarnation. An operator with no other replica can clear the mark by accepting the loss.
/// </summary>
internal static class LogRepair
{
    private const int CopyBytes = 1 << 20;

    /// <param name="acceptLoss">Lets the replica count towards a quorum immediately.</param>
    /// <param name="progress">Receives the bytes verified so far and the total.</param>
    /// <param name="cancellation">Observed only until the folder is first changed.</param>
    public static LogRepairReport Run(
        StorageEnvironment environment, string folder, bool acceptLoss, Action<long, long>? progress = null,
        CancellationToken cancellation = default)
    {
        var files = environment.Files;
        var before = LogVerifier.Verify(files, folder, progress, cancellation);
        if (InterruptedTruncation.Finish(environment, before))
            before = LogVerifier.Verify(files, folder, progress, cancellation);

        var damage = before.Damage is { IsTornTail: false } found ? found : null;
        if (damage is not null
            && (before.Segments.Count == 0 || damage.Lsn <= before.Segments[0].First || damage.Lsn <= before.Manifest?.MergedThrough))
            throw new LogRepairException(
                $"{folder}: {damage.Path} is damaged at offset {damage.Offset}, LSN {damage.Lsn}, "
                + "before the first record that could be kept. Move the folder away: "
                + "the replica then starts empty under a new incarnation.");
        if (before.ManifestDamage is { } manifest)
            throw new LogRepairException(
                $"{manifest} Only the manifest lists the data files, so the shard cannot be repaired. Move the folder {folder} away: "
                + "the replica then starts empty under a new incarnation.");
        var rebuild = before.StateDamage is not null;
        if (rebuild && before.ClusterId == Guid.Empty)
            throw new LogRepairException(
                $"{folder} has neither a state file nor a segment that can be read. Move the folder away: "
                + "the replica then starts empty under a new incarnation.");
        if (damage is null && !rebuild && !(acceptLoss && (before.IsDoubtful || before.SharedWalDamage is not null)))
            return new LogRepairReport(before.Last, Lsn.None, Lsn.None, null, StateRebuilt: false, Counts: !before.IsDoubtful);

        cancellation.ThrowIfCancellationRequested();
        // The verification has counted these entries, and a truncation would void them.
        if (before.Synced is not null)
            SharedReplay.Find(files, folder, ShardStateFile.Peek(files, folder)).Apply(environment, folder);
        var copy = Copy(environment, folder, damage);
        if (rebuild)
        {
            ShardStateFile.Create(files, folder, new ShardFolderState(before.Shard, before.ClusterId, environment.BootId, FsyncMode.Always,
                ClosedCleanly: false, Doubtful: true, Lsn.None, Lsn.None));
            files.Delete(Path.Combine(folder, TruncationIntent.FileName));
            files.SyncFolder(folder);
            environment.CrashPoints.Reached("repair.state-rebuilt");
        }

        using var state = ShardStateFile.Open(files, folder);
        state.Save(state.Current with { Doubtful = true, ClosedCleanly = false, BootId = environment.BootId, Ticket = 0 });
        environment.CrashPoints.Reached("repair.marked");
        if (damage is not null && before.Manifest is { } merged && merged.RegardedCommit >= damage.Lsn)
            LowerManifest(environment, folder, merged, damage.Lsn - 1);
        if (damage is not null)
            Truncate(environment, folder, state, before, damage);
        if (acceptLoss)
            state.Save(state.Current with { Doubtful = false });
        environment.CrashPoints.Reached("repair.done");
        var kept = damage is null ? before.Last : damage.Lsn - 1;
        var lost = damage is null ? Lsn.None : damage.Lsn;
        return new LogRepairReport(
            kept, lost, damage is null ? Lsn.None : Lsn.Max(damage.LastKnown, damage.Lsn), copy, rebuild, acceptLoss);
    }

    /// <summary>
    /// The data files omit values that the truncated records superseded. Such a key has neither its old nor its new value until a leader
    /// resends the records. That is why the replica must not count towards a quorum before then.
    /// </summary>
    private static void LowerManifest(StorageEnvironment environment, string folder, ShardManifest manifest, Lsn keep)
    {
        var lowered = manifest with
        {
            RegardedCommit = keep,
            Files = [.. manifest.Files.Select(file => file with { CleanThrough = Lsn.Min(file.CleanThrough, keep) })],
        };
        ShardManifestFile.Write(environment.Files, folder, lowered, environment.CrashPoints);
        environment.CrashPoints.Reached("repair.manifest-lowered");
    }

    private static void Truncate(
        StorageEnvironment environment, string folder, ShardStateFile state, LogVerification before, LogDamage damage)
    {
        // Damage inside a segment ends that one; a damaged header or a gap leaves the segment before as it is.
        var last = before.Segments[^1];
        var inside = Path.GetFileName(damage.Path) == last.Name.ToString();
        var shortened = inside && last.Last >= last.First;
        var intent = new TruncationIntent
        {
            Keep = damage.Lsn - 1,
            Shortened = shortened ? last.First : Lsn.None,
            Length = shortened ? damage.Offset : 0,
            HeaderOffset = 0,
            Header = [],
        };
        intent.Save(environment.Files, folder, environment.CrashPoints);
        intent.Apply(environment.Files, folder, state, environment.CrashPoints);
    }

    /// <summary>
    /// Backs up the state and all segments from the damage on. The backup is complete and synced before it gets its final name.
    /// </summary>
    private static string Copy(StorageEnvironment environment, string folder, LogDamage? damage)
    {
        var files = environment.Files;
        var stamp = environment.Time.GetUtcNow().ToString("yyyyMMdd'T'HHmmss", CultureInfo.InvariantCulture);
        var target = $"{folder}.damaged-{stamp}";
        for (var number = 2; files.FolderExists(target); number++)
            target = $"{folder}.damaged-{stamp}-{number}";
        var unfinished = target + ".new";
        files.DeleteFolder(unfinished);
        files.CreateFolder(unfinished);
        var damaged = damage is null ? null : Path.GetFileName(damage.Path);
        foreach (var name in files.ListFiles(folder))
        {
            var wanted = name is ShardStateFile.FileName or TruncationIntent.FileName or UnsyncedTailCopy.CopyName
                || (damage is not null && SegmentName.TryParse(name, out var segment) && (name == damaged || segment.First >= damage.Lsn));
            if (wanted)
                CopyFile(files, Path.Combine(folder, name), Path.Combine(unfinished, name));
        }

        files.SyncFolder(unfinished);
        files.Rename(unfinished, target);
        files.SyncFolder(Path.GetDirectoryName(target)!);
        environment.CrashPoints.Reached("repair.copied");
        return target;
    }

    private static void CopyFile(IFileLayer files, string from, string to)
    {
        using var source = files.Open(from, FileOpening.Read);
        using var target = files.Open(to, FileOpening.Create);
        var buffer = new byte[CopyBytes];
        for (long offset = 0; ;)
        {
            var count = source.Read(offset, buffer);
            if (count == 0)
                break;
            target.Write(offset, buffer.AsSpan(0, count));
            offset += count;
        }

        target.Sync();
    }
}
