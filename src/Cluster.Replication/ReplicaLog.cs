namespace Cluster.Replication;

/// <summary>
/// What the core knows of the replica's log: its ends, the term of each record, and its configurations. The owner has the records.
/// Invariants:
/// I1. Only appended records are flushed or committed. Commit may pass Flushed, because others can form the majority (R6).
/// I2. Commit never falls. No committed record is truncated, and only committed records are released.
/// I3. The newest configuration is in effect, whether or not it is committed (R9).
/// A crash keeps at least the flushed records. The commit LSN may then be lower, until a leader reports it again.
/// </summary>
internal sealed class ReplicaLog
{
    private readonly EffectQueue _effects;
    private readonly ConfigurationHistory _configurations;

    /// <summary>The last record to keep, while the owner truncates the log.</summary>
    private Lsn? _truncatesAfter;

    public ReplicaLog(ReplicaStart start, EffectQueue effects)
    {
        _effects = effects;
        _configurations = new ConfigurationHistory(start.Configurations);
        Configuration = _configurations.Newest;
        Terms = start.Terms.Clone();
        First = start.First;
        Last = start.Last;
        Flushed = start.Flushed;
        Commit = start.Commit;
    }

    public TermTable Terms { get; }

    /// <summary>The oldest record that the log still holds.</summary>
    public Lsn First { get; private set; }

    public Lsn Last { get; private set; }

    public Term LastTerm => Terms.TermAt(Last);

    public Lsn Flushed { get; private set; }

    public Lsn Commit { get; private set; }

    public Configuration Configuration { get; private set; }

    public Configuration CommittedConfiguration => _configurations.Committed;

    /// <summary>The one before the newest, while the newest is not committed.</summary>
    public Configuration? PreviousConfiguration => _configurations.Previous;

    public bool IsConfigurationCommitted => Configuration.Lsn <= Commit;

    /// <summary>The owner replaces the log by a snapshot. It starts a new core afterwards.</summary>
    public bool IsBeingReplaced { get; private set; }

    /// <summary>The end of the log is unknown, because the owner truncates or replaces it.</summary>
    public bool IsInFlux => _truncatesAfter is not null || IsBeingReplaced;

    /// <summary>Raft's log matching: another log with that term at that LSN is the same as this one up to there.</summary>
    public bool Matches(Lsn lsn, Term term) => lsn <= Last && Terms.TermAt(lsn) == term;

    /// <summary>Whether the log can no longer be continued, or no longer be compared, at that position.</summary>
    public bool HasReleased(Lsn after) => after.Next < First || (First > Lsn.First && after.Next == First && Terms.TermAt(after).IsNone);

    public void Appended(Lsn last) => Last = last;

    /// <summary>Must precede the <see cref="Appended"/> that covers its record.</summary>
    public void ConfigurationAppended(Configuration configuration)
    {
        Invariant.Check(configuration.Lsn > Last, "a configuration is announced before the record that holds it is counted");
        _configurations.Add(configuration);
        Configuration = configuration;
    }

    /// <summary>Returns false if that is no news.</summary>
    public bool TryFlush(Lsn through)
    {
        Invariant.Check(through <= Last, "only what was appended can be flushed");
        if (through <= Flushed)
            return false;
        Flushed = through;
        return true;
    }

    /// <summary>Raises the commit LSN and tells the owner.</summary>
    public void CommitThrough(Lsn commit)
    {
        Commit = commit;
        _effects.Add(EffectKind.CommitAdvanced).Lsn = commit;
        if (_configurations.CommitAdvanced(commit))
            _effects.Add(EffectKind.ConfigurationCommitted).Configuration = _configurations.Committed;
    }

    /// <summary>A lost record may have made the log begin even later already.</summary>
    public void Released(Lsn first)
    {
        Lsn before = First;
        BeginsAt(first);
        First = Lsn.Max(before, first);
    }

    public void BeginsAt(Lsn first)
    {
        Invariant.Check(first <= Commit.Next, "only committed records are released");
        First = first;
    }

    public void BeginTruncation(Lsn keep)
    {
        _truncatesAfter = keep;
        Flushed = Lsn.Min(Flushed, keep);
        _effects.Add(EffectKind.TruncateAfter).Lsn = keep;
    }

    /// <summary>Returns true if an earlier configuration is in effect again.</summary>
    public bool EndTruncation(Lsn last)
    {
        Invariant.Check(last == _truncatesAfter && last >= Commit, "the requested truncation, not below the commit LSN");
        _truncatesAfter = null;
        Last = last;
        Flushed = last;
        Terms.TruncateAfter(last);
        bool hasChanged = _configurations.TruncateAfter(last);
        Configuration = _configurations.Newest;
        return hasChanged;
    }

    public void BeginReplacement(SnapshotMetadata snapshot)
    {
        IsBeingReplaced = true;
        _effects.Add(EffectKind.InstallSnapshot).Snapshot = snapshot;
    }
}
