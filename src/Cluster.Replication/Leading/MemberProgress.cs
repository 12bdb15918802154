namespace Cluster.Replication.Leading;

/// <summary>What the leader knows about another member in this term. A member that has not responded is assumed to hold nothing.</summary>
internal sealed class MemberProgress(Member member, PullWindow window)
{
    /// <summary>Longer ago than any interval, and no difference to it overflows.</summary>
    public const long NeverSent = long.MinValue / 2;

    public Member Member { get; } = member;

    public bool IsVoter { get; set; }

    public bool IsReader { get; set; }

    /// <summary>New records for a reader gather until then, µs. No commit waits for it, and fewer replies cost the leader less.</summary>
    public long GathersUntil { get; set; } = NeverSent;

    /// <summary>No reply waits for it. It still counts in every quorum and policy.</summary>
    public bool IsAbsent { get; set; }

    /// <summary>Number of its region; -1: none.</summary>
    public int Region { get; set; } = -1;

    /// <summary>Highest LSN that it has made durable on our branch.</summary>
    public Lsn Durable { get; set; }

    public Lsn Applied { get; set; }

    /// <summary>The highest send stamp that it has echoed, or 0. It was in this term after that stamp was sent.</summary>
    public long Echo { get; set; }

    /// <summary>Faster voters have confirmed the last read, so the next one does not ask this one (R23).</summary>
    public bool IsSpared { get; set; }

    /// <summary>The LSN that ends a learner's current catch-up round. None before the first round.</summary>
    public Lsn RoundTarget { get; set; }

    public long RoundSince { get; set; }

    /// <summary>When it last ended a round that took no longer than an election timeout, µs; MinValue: never.</summary>
    public long CaughtUpAt { get; set; } = long.MinValue;

    /// <summary>It has reported that it may have lost acknowledged records.</summary>
    public bool WantsRenewal { get; set; }

    /// <summary>The LSN of the snapshot being sent to it, or none.</summary>
    public Lsn Snapshot { get; set; }

    /// <summary>When a notice or the reply to a pull was last sent to it, µs; <see cref="NeverSent"/>: nothing yet.</summary>
    public long SentAt { get; set; } = NeverSent;

    /// <summary>Number of the newest pull received; 0: none.</summary>
    public long PullNumber { get; set; }

    /// <summary>A pull waits here for its answer.</summary>
    public bool HasPull { get; set; }

    /// <summary>It may be deferring its pull, and has been sent nothing since that would end the wait (R26).</summary>
    public bool DefersPull { get; set; }

    /// <summary>It sends nothing new until it has flushed or gets a message.</summary>
    public bool AwaitsMessage => HasPull || DefersPull;

    public PullWindow Window { get; } = window;

    /// <summary>The end of its log at the newest pull that matched.</summary>
    public Lsn Appended { get; set; }

    /// <summary>The furthest that it has come with the parts of a record that the commit waited for.</summary>
    public (Lsn After, int Offset) Parts { get; set; }

    /// <summary>With the part's offset, where the next reply starts.</summary>
    public Lsn PullAfter { get; set; }

    public Lsn PullApplied { get; set; }

    public int PullMaxBytes { get; set; }

    public int PullPartOffset { get; set; }

    public Term PullPartTerm { get; set; }

    /// <summary>How long its pulls may wait, µs.</summary>
    public long PullWaitMicros { get; set; }

    /// <summary>The deadline for a reply that has only a newer commit LSN.</summary>
    public long CommitDueAt { get; set; }

    /// <summary>The deadline for the reply to the waiting pull.</summary>
    public long PullDueAt { get; set; }

    public MemberView View => new(Member, IsVoter, Durable, Applied, Appended, Echo, Snapshot);

    /// <summary>False for a duplicate or reordered pull. Numbers are compared only within one run of the member.</summary>
    public bool IsNewer(long number) => PullNumber >> 32 != number >> 32 || number > PullNumber;
}
