using Cluster.Storage.Log;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Log.Truncation;

namespace Cluster.Storage.Repair;

/// <summary>
/// Completes a truncation before a repair examines the log, even if the state file or the intent is corrupt. During a truncation by
/// recovery, the newest records exist only in the <see cref="UnsyncedTailCopy"/>.
/// </summary>
internal static class InterruptedTruncation
{
    /// <summary>False if there was nothing to finish.</summary>
    public static bool Finish(StorageEnvironment environment, LogVerification found)
    {
        var (files, folder) = (environment.Files, found.Folder);
        var stored = ReadIntent(files, folder);
        if ((stored ?? (found.StateDamage is null ? null : IntentOfCopy(files, found))) is not { } intent)
            return false;
        using var state = found.Synced is null ? null : ShardStateFile.Open(files, folder);

        // Only the stored intent proves that the copy was complete.
        if (stored is null)
            state?.Save(state.Current with { Doubtful = true });
        intent.Save(files, folder, environment.CrashPoints);
        intent.Apply(files, folder, state, environment.CrashPoints);
        return true;
    }

    private static TruncationIntent? ReadIntent(IFileLayer files, string folder)
    {
        try
        {
            return TruncationIntent.Load(files, folder);
        }
        catch (StateFileException)
        {
            // The verification has reported it as damaged state.
            return null;
        }
    }

    /// <summary>Null unless there is a copy that continues the log and reaches further than the log does.</summary>
    private static TruncationIntent? IntentOfCopy(IFileLayer files, LogVerification found)
    {
        var path = Path.Combine(found.Folder, UnsyncedTailCopy.CopyName);
        if (!files.FileExists(path) || Scan(files, path, new Lsn(long.MaxValue)) is not { } copy || copy.Last <= found.Last)
            return null;
        var keep = copy.Header.First - 1;
        var intent = new TruncationIntent
        {
            Keep = keep,
            Shortened = Lsn.None,
            Length = 0,
            HeaderOffset = 0,
            Header = [],
            Replacement = UnsyncedTailCopy.CopyName,
        };
        if (found.Segments.LastOrDefault(segment => segment.First <= keep) is not { } before)
            return keep <= found.Last ? intent : null;
        return Scan(files, Path.Combine(found.Folder, before.Name.ToString()), keep) is { } kept
            && kept.Last == keep && kept.Digest == copy.Header.DigestBefore
            ? intent with { Shortened = before.First, Length = kept.Bytes }
            : null;
    }

    /// <summary>Scans the valid batches of a segment up to an LSN. Returns null if the segment header is invalid.</summary>
    private static (SegmentHeader Header, Lsn Last, long Bytes, ulong Digest)? Scan(IFileLayer files, string path, Lsn through)
    {
        using var file = files.Open(path, FileOpening.Read);
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        if (file.Read(0, bytes) < bytes.Length || !SegmentHeader.TryRead(bytes, out var header))
            return null;
        using var scanner = new BatchScanner(file, header);
        while (scanner.NextLsn <= through && scanner.TryNext(out _, out _))
        {
        }

        return (header, scanner.NextLsn - 1, scanner.Offset, scanner.Digest);
    }
}
