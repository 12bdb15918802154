namespace Cluster.Archive.Verify;

/// <summary>
/// What the cluster has checked in its archive and when, as far as this process knows. Each node's lease stores all of it, and leaders
/// learn from all leases. So a restart or a failover repeats no download and forgets no damage. Times are µs since 1970. Thread-safe.
/// Invariant: a verification is stored only together with the damage that it has found. A crash before that only repeats it.
/// </summary>
internal sealed class CheckHistory(TimeProvider time)
{
    /// <summary>A lease is written every ten seconds, so it must stay small.</summary>
    internal const int DamagedMax = 256;

    /// <summary>A time further ahead comes from a wrong clock, and must not hide later checks.</summary>
    private const long AheadMicrosMax = 60_000_000;

    private readonly Lock _lock = new();
    private volatile CheckNotes _known = CheckNotes.None;

    public SpoiledFiles Spoiled { get; } = new();

    /// <inheritdoc cref="CheckNotes.TestedAt"/>
    public long TestedAt => _known.TestedAt;

    /// <inheritdoc cref="CheckNotes.RestoredAt"/>
    public long RestoredAt => _known.RestoredAt;

    private long Now => (time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Whether a check that was last made then must be made again. With an interval of zero, none must.</summary>
    public bool IsDue(long last, TimeSpan interval) =>
        interval > TimeSpan.Zero && (last == 0 || IsAhead(last) || Now - last >= interval.TotalMicroseconds);

    /// <summary>0 if that shard's contents have never been verified.</summary>
    public long VerifiedAt(int shard) => _known.VerifiedAt.GetValueOrDefault(shard);

    public void Verified(IEnumerable<int> shards, long at) =>
        Learn(new CheckNotes { VerifiedAt = CheckNotes.None.VerifiedAt.SetItems(shards.Select(shard => KeyValuePair.Create(shard, at))) });

    public void Tested(long at, bool hasRestored) => Learn(new CheckNotes { TestedAt = at, RestoredAt = hasRestored ? at : 0 });

    public void Learn(CheckNotes? notes)
    {
        if (notes is null)
            return;
        Spoiled.Suspect(notes.Damaged);
        lock (_lock)
        {
            var verified = notes.VerifiedAt.Select(entry => KeyValuePair.Create(entry.Key, Later(VerifiedAt(entry.Key), entry.Value)));
            _known = new CheckNotes
            {
                VerifiedAt = _known.VerifiedAt.SetItems(verified),
                TestedAt = Later(TestedAt, notes.TestedAt),
                RestoredAt = Later(RestoredAt, notes.RestoredAt),
            };
        }
    }

    /// <summary>Null while there is nothing to say. With more damage than fits, it claims no verification.</summary>
    public CheckNotes? ToNotes()
    {
        var known = _known; // Read first: the damage is then at least as new.
        var damaged = Spoiled.Names;
        if (damaged.Count > DamagedMax)
            return known with { VerifiedAt = CheckNotes.None.VerifiedAt, Damaged = damaged[..DamagedMax] };
        return known == CheckNotes.None && damaged.Count == 0 ? null : known with { Damaged = damaged };
    }

    private bool IsAhead(long at) => at - Now > AheadMicrosMax;

    private long Later(long one, long other) => Math.Max(IsAhead(one) ? 0 : one, IsAhead(other) ? 0 : other);
}
