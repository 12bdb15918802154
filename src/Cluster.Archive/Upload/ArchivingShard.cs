using Cluster.Storage.Errors;

namespace Cluster.Archive.Upload;

/// <summary>One snapshot is tried until a check finds the shard well, because a store may spoil every new one too.</summary>
internal enum Healing
{
    None,
    Wanted,
    Tried,
}

/// <summary>The archiving state of a shard that this node leads. Only <see cref="NodeArchiver"/> changes it, under its lock.</summary>
internal sealed class ArchivingShard(ArchiveSource source)
{
    public ArchiveSource Source => source;

    /// <summary>Null until the resume position is known.</summary>
    public ShardProgress? Progress { get; set; }

    /// <summary>The result of the last inspection of the archive.</summary>
    public TakeoverResult? Found { get; set; }

    /// <summary>In µs since 1970; 0 if there is none.</summary>
    public long NewestSnapshot { get; set; }

    /// <summary>See <see cref="TakeoverResult.Recipients"/>. Empty once this leader has stored a snapshot.</summary>
    public IReadOnlyList<string> Recipients { get; set; } = [];

    public string? Problem { get; set; }

    /// <summary>The ends of the archive and of the local log when the archive was seen to be ahead of the committed records.</summary>
    public (Lsn Archived, Lsn Last)? Overtaken { get; set; }

    /// <summary>A check has found objects that only a snapshot replaces.</summary>
    public Healing Healing { get; set; }

    public ShardArchiveState State =>
        Progress is not null ? ShardArchiveState.Archiving : Found is null ? ShardArchiveState.Looking : ShardArchiveState.NeedsSnapshot;

    public ShardArchiveStatus Describe(long now, string? recipients)
    {
        var (committed, head, segments) = (source.Committed, Progress?.Head ?? default, Progress?.Segments ?? Lsn.None);
        var (isBehind, oldest, unreadable) = committed > head.Lsn ? Missing(head.Lsn) : default;
        return new ShardArchiveStatus
        {
            Shard = source.Shard,
            State = State,
            Archived = head.Lsn,
            ArchivedDigest = head.Digest,
            ArchivedTime = Progress?.HeadTime ?? 0,
            Committed = committed,
            Segments = segments,
            GapRecords = isBehind ? committed - head.Lsn : 0,
            GapBytes = isBehind ? source.BytesAfter(head.Lsn) : 0,
            GapAge = oldest is { } since ? TimeSpan.FromMicroseconds(Math.Max(0, now - since)) : TimeSpan.Zero,
            HeldBytes = (Progress?.Segments ?? source.RetainedAfter) is { } through ? source.BytesAfter(through) : 0,
            NewestSnapshot = NewestSnapshot,
            HasOtherRecipients = Recipients.Any(other => other != recipients),
            IsSpoiled = Healing == Healing.Wanted,
            Problem = Progress?.Problem ?? Progress?.TailProblem ?? unreadable ?? Problem,
        };
    }

    /// <summary>Released and unreadable records also count as backlog, which is then dated by the oldest retained record.</summary>
    private (bool IsBehind, long? Oldest, string? Unreadable) Missing(Lsn head)
    {
        try
        {
            return source.FirstChangeTimeAfter(Lsn.Max(head, source.First - 1)) is { } oldest
                ? (true, oldest, null)
                : (source.First > head.Next, null, null);
        }
        catch (LogReleasedException)
        {
            return (true, null, null);
        }
        catch (StorageException error)
        {
            return (true, null, error.Message);
        }
    }
}
