using Cluster.Shards.Batches;

namespace Cluster.Shards.PageLogs;

/// <summary>
/// Changes a page log under a lease. A change returns when a quorum has committed it, and waits while the shard is unavailable.
/// It fails if the shard refuses it. Each level takes one append and one trim at a time.
/// Invariants:
///   I1 level 0 has no gap, and no level goes beyond it;
///   I2 an entry becomes visible with the record that holds its last part;
///   I3 the head accounts for every stored part, so a crash leaks none;
///   I4 the times of an entry's steps are after the record of the entry before it.
/// </summary>
internal sealed class PageLogWriter : IDisposable
{
    private readonly PageLog _log;
    private readonly PageLogLease _lease;
    private readonly CancellationToken _lifetime;

    private PageLogWriter(PageLog log, WatchedValue stored, CancellationToken lifetime) =>
        (_log, _lease, _lifetime) = (log, new PageLogLease(log, stored, lifetime), lifetime);

    public PageLogHead Head => _lease.Head;

    /// <summary>Why a change is waiting; null if none has failed.</summary>
    public string? Problem => _lease.Problem;

    /// <summary>While it is true, each part above level 0 waits for <see cref="PageLog.AwaitAdmissionAsync"/>.</summary>
    public Func<bool> IsThrottled { get; set; } = static () => false;

    /// <summary>Begins the generation after <paramref name="generation"/>. Null if another has begun it, or the log is changing.</summary>
    /// <param name="node">Empty: the new generation is released at once.</param>
    /// <param name="lifetime">Cancels this and every later change.</param>
    public static async Task<PageLogWriter?> TryAcquireAsync(PageLog log, Guid node, long generation, CancellationToken lifetime)
    {
        var stored = await log.Keys.ExchangeAsync(PageLogFormat.HeadKey(log.Name), WatchToken.Unknown, [])
            .WaitAsync(lifetime).ConfigureAwait(false);
        if (PageLogFormat.ReadHead(stored.Value).Generation != generation) return null;
        var writer = new PageLogWriter(log, stored, lifetime);
        try
        {
            await writer._lease.CommitAsync((head, changes) =>
            {
                for (int level = 0; level < PageLogHead.LevelCount; level++) head = writer.DropStaged(head, level, changes);
                return head with { Generation = generation + 1, Nonce = Random.Shared.NextInt64(), Holder = node };
            }).ConfigureAwait(false);
            return writer;
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.LeaseLost)
        {
            writer.Dispose();
            return null;
        }
    }

    /// <summary>Reads the entry's bytes from <paramref name="content"/>, one part per record.</summary>
    public Task AppendAsync(PageLogEntry entry, Stream content, CancellationToken cancellation) =>
        AppendAsync(entry, content, note: null, steps: [], cancellation);

    /// <param name="note">Only at level 0. It appears and is trimmed with the entry.</param>
    /// <param name="steps">Only at level 0. They are read from the archived record, so each entry's replace those before.</param>
    /// <param name="changeList">Only at level 0. Feeds read it from the record, so it too replaces the one before.</param>
    internal async Task AppendAsync(
        PageLogEntry entry, Stream content, byte[]? note, IReadOnlyList<byte[]> steps, CancellationToken cancellation,
        byte[]? changeList = null)
    {
        bool continues = entry.Level == 0
            ? entry.First == Head.Position + 1
            : entry.Last > Head.Levels[entry.Level].Last && entry.Last <= Head.Position;
        if (!continues || entry.First < 1 || entry.Last < entry.First || entry.Bytes < 1 || entry.Time < DateTimeOffset.UnixEpoch)
            throw new ArgumentException($"{entry} does not continue {_log.Name}", nameof(entry));

        // I4. The clock is past the last entry's record, whose reply it has seen, and the leader sees it before it stamps the next.
        if (steps.Count > 0 && _log.Clock is { } clock) clock.Observe(clock.Next() + steps.Count);
        byte[] buffer = new byte[Math.Min(entry.Bytes, PageLogEntry.PartBytes)];
        for (long part = 0; part < entry.Parts; part++)
        {
            var bytes = buffer.AsMemory(0, (int)Math.Min(buffer.Length, entry.Bytes - part * PageLogEntry.PartBytes));
            await content.ReadExactlyAsync(bytes, cancellation).ConfigureAwait(false);
            if (entry.Level > 0 && IsThrottled()) await _log.AwaitAdmissionAsync(cancellation).ConfigureAwait(false);
            await _lease.CommitAsync((head, changes) =>
            {
                bool isLast = part + 1 == entry.Parts;
                if (isLast && note is not null) changes.Add(new(PageLogFormat.NoteKey(_log.Name, entry.Last), note));
                if (isLast && steps.Count > 0) changes.Add(new(PageLogFormat.StepsKey(_log.Name), EntrySteps.Write(steps)));
                if (isLast && changeList is not null)
                    changes.Add(new(PageLogFormat.ChangesKey(_log.Name), changeList, changeList.Length > PageLogEntry.PartBytes));
                return AddPart(head, entry, part, bytes, changes);
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the entries of a level that end at or before a transaction, oldest first.</summary>
    public async Task TrimAsync(int level, long through)
    {
        while (true)
        {
            var range = Head.Levels[level];
            var entries = await _log.ReadEntriesAsync(level, range.Start, range.End, _lifetime).ConfigureAwait(false);
            entries.RemoveAll(entry => entry.Last > through);
            if (entries.Count == 0) return;
            await _lease.CommitAsync((head, changes) =>
            {
                if (level == 0) changes.Add(new(PageLogFormat.StepsKey(_log.Name)));
                if (level == 0) changes.Add(new(PageLogFormat.ChangesKey(_log.Name)));
                return entries.Aggregate(head, (before, entry) => DropOldest(before, entry, changes));
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes all entries and sets the position to 0. Not atomic: repeat it after a failure.</summary>
    public async Task ClearAsync()
    {
        for (int level = 0; level < PageLogHead.LevelCount; level++) await TrimAsync(level, long.MaxValue).ConfigureAwait(false);
        await _lease.CommitAsync((head, changes) =>
        {
            for (int level = 0; level < PageLogHead.LevelCount; level++) DropStaged(head, level, changes);
            changes.Add(new(PageLogFormat.BatonsKey(_log.Name)));
            changes.Add(new(PageLogFormat.ReservedKeysKey(_log.Name)));
            return head with { ClearedIn = head.Generation, Levels = PageLogHead.Empty.Levels };
        }).ConfigureAwait(false);
    }

    /// <summary>Raises only the revision, which shows a waiting successor that this writer is at work.</summary>
    public Task TouchAsync() => _lease.CommitAsync((head, _) => head);

    /// <summary>Replaces the ids of batons that later writers must refuse. They are asked for when this change has its turn.</summary>
    internal Task StoreBatonsAsync(Func<long[]> ids) => _lease.CommitAsync((head, changes) =>
    {
        changes.Add(new(PageLogFormat.BatonsKey(_log.Name), PageLogFormat.WriteBatons(ids())));
        return head;
    });

    /// <summary>Replaces the keys, by the id of each table, up to which later writers must generate none.</summary>
    internal Task ReserveKeysAsync(IReadOnlyDictionary<long, long> keys) => _lease.CommitAsync((head, changes) =>
    {
        changes.Add(new(PageLogFormat.ReservedKeysKey(_log.Name), PageLogFormat.WriteReservedKeys(keys)));
        return head;
    });

    /// <inheritdoc cref="PageLogLease.ConfirmAsync"/>
    internal Task ConfirmAsync(bool isForWrite) => _lease.ConfirmAsync(isForWrite);

    /// <summary>Ends the lease, so that the next writer need not wait.</summary>
    public Task ReleaseAsync() => _lease.CommitAsync((head, _) => head with { Holder = Guid.Empty });

    public void Dispose() => _lease.Dispose();

    private PageLogHead AddPart(PageLogHead head, PageLogEntry entry, long part, ReadOnlyMemory<byte> bytes, List<KeyChange> changes)
    {
        if (part == 0) head = DropStaged(head, entry.Level, changes);
        var state = head.Levels[entry.Level];
        changes.Add(new KeyChange(PageLogFormat.PartKey(_log.Name, entry.Level, entry.Last, part), bytes));
        if (part + 1 < entry.Parts) return head.With(entry.Level, state with { StagedLast = entry.Last, StagedParts = part + 1 });
        changes.Add(new KeyChange(PageLogFormat.EntryKey(_log.Name, entry.Level, state.End), PageLogFormat.Write(entry)));
        return head.With(entry.Level, new PageLogLevel(state.Start, state.End + 1, entry.Last, state.Bytes + entry.Bytes, 0, 0));
    }

    private PageLogHead DropOldest(PageLogHead head, PageLogEntry entry, List<KeyChange> changes)
    {
        var state = head.Levels[entry.Level];
        changes.Add(new KeyChange(PageLogFormat.EntryKey(_log.Name, entry.Level, state.Start)));
        if (entry.Level == 0) changes.Add(new KeyChange(PageLogFormat.NoteKey(_log.Name, entry.Last)));
        DropParts(entry.Level, entry.Last, entry.Parts, changes);
        return head.With(entry.Level, state with { Start = state.Start + 1, Bytes = state.Bytes - entry.Bytes });
    }

    private PageLogHead DropStaged(PageLogHead head, int level, List<KeyChange> changes)
    {
        var state = head.Levels[level];
        DropParts(level, state.StagedLast, state.StagedParts, changes);
        return head.With(level, state with { StagedLast = 0, StagedParts = 0 });
    }

    private void DropParts(int level, long last, long parts, List<KeyChange> changes)
    {
        for (long part = 0; part < parts; part++) changes.Add(new KeyChange(PageLogFormat.PartKey(_log.Name, level, last, part)));
    }
}
