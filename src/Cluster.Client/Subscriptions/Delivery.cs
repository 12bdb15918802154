using Cluster.Feed;

namespace Cluster.Client.Subscriptions;

/// <summary>
/// One reading of a subscription's feed, from the stored progress on (docs/design/subscriptions.md). Invariants:
/// D1 With a stored cursor, the target has the results of exactly the changes through it, and of the next Done ones.
/// D2 Without one, the target may have any results, and the next delivery begins with the reset.
/// D3 Only a stored cursor is confirmed.
/// </summary>
internal sealed class Delivery<TChange, TWriter>(
    Definition<TChange, TWriter> definition, FeedClient feed, ProgressKeeper<TWriter> keeper, Status status, TimeProvider clock)
{
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(2), LookInterval = TimeSpan.FromSeconds(4);

    /// <summary>Without changes, the cursor is stored this often. The slot can only follow that.</summary>
    private static readonly TimeSpan IdleStoreInterval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan DeposedPause = TimeSpan.FromMilliseconds(250);

    private readonly Source<TChange> _source = definition.Source;

    /// <summary>Null unless the source has one order, and the subscription may take a new copy.</summary>
    private readonly Lookahead<TChange>? _ahead =
        definition is { CanRebuild: true, Source.HasOneOrder: true } ? new(feed, definition.Source) : null;

    /// <summary>What the target has.</summary>
    private Progress _stored = new(definition.SourceText);

    /// <summary>Where the next batch begins. It is ahead of the stored progress after batches without a selected change.</summary>
    private Progress _read = new(definition.SourceText);

    /// <summary>This delivery has begun a copy, and has handled no change of it.</summary>
    private bool _hasNoResults;

    private long _storedAt, _lookedAt, _confirmedAt;

    /// <summary>Null until the first search for the source. Its absence is null once it exists.</summary>
    private (long At, string? Absence)? _search;

    /// <summary>Ends when the progress is no longer this delivery's. Returns the pause before the next one.</summary>
    public async Task<TimeSpan> RunAsync(CancellationToken held)
    {
        await _source.CheckRightsAsync().WaitAsync(held).ConfigureAwait(false);
        await keeper.LoadAsync(held).ConfigureAwait(false);
        try
        {
            if (await TryBeginAsync(held).ConfigureAwait(false)) await FollowAsync(held).ConfigureAwait(false);
            return DeposedPause;
        }
        catch (Exception end) when (end is StartOverException or FeedException { Error: not (FeedError.Unavailable or FeedError.Refused) })
        {
            string reason = end.Message.TrimEnd('.');
            bool hasBegun = keeper.Text is not null && Progress.Parse(keeper.Text).Cursor is not null;
            if (!definition.CanRebuild && (hasBegun || keeper.Text is null))
                throw new InvalidOperationException($"It cannot go on: {reason}. Call RebuildAsync to begin again.", end);
            if (hasBegun && !await keeper.TryStoreAsync(new(definition.SourceText), held).ConfigureAwait(false)) return DeposedPause;
            return status.StartOver(reason);
        }
    }

    /// <summary>The first write deposes every earlier delivery.</summary>
    private async Task<bool> TryBeginAsync(CancellationToken held)
    {
        if (keeper.Text is null && !definition.CanRebuild && await HasSlotAsync(held).ConfigureAwait(false))
            throw new StartOverException("its target has no progress, because it is new, or was flushed, restored or deleted");
        if (keeper.Text is not null && Progress.Parse(keeper.Text) is { Cursor: not null } found) _stored = _read = found;
        if (_stored.Source != definition.SourceText) throw new StartOverException($"it has followed the {_stored.Source} so far");
        if (!await keeper.TryStoreAsync(_stored, held).ConfigureAwait(false)) return false;
        _storedAt = _lookedAt = clock.GetTimestamp();
        if (_stored.Cursor is not null) return true;

        // The slot may be lost, or have another source. The old results stay until there is a new one.
        await feed.DropAsync(held).ConfigureAwait(false);
        await feed.CreateAsync(held).ConfigureAwait(false);
        if (_ahead is not null) await _ahead.BeginNowAsync(held).ConfigureAwait(false);
        _hasNoResults = !definition.IsFromNow;
        if (definition.Reset is not { } reset) return true;
        return await keeper.TryCommitAsync(_stored, _ => Task.FromResult<IReadOnlyList<Func<TWriter, Task>>>([reset]), isReset: true, held)
            .ConfigureAwait(false);
    }

    private async Task<bool> HasSlotAsync(CancellationToken held)
    {
        try
        {
            return await feed.ReadAsync(cursor: null, FeedRange.FromNow, held).AnyAsync(held).ConfigureAwait(false);
        }
        catch (FeedException missing) when (missing.Error == FeedError.NoSlot)
        {
            return false;
        }
    }

    private async Task FollowAsync(CancellationToken held)
    {
        var range = definition.IsFromNow ? FeedRange.FromNow : FeedRange.All;
        await foreach (var batch in feed.ReadAsync(_stored.Cursor, range, held).ConfigureAwait(false))
        {
            if (!await TryDeliverAsync(batch, held).ConfigureAwait(false)) return;
            if (_stored.Cursor is null || clock.GetElapsedTime(_confirmedAt) < ConfirmInterval) continue;
            await feed.ConfirmAsync(_stored.Cursor, held).ConfigureAwait(false); // D3
            _confirmedAt = clock.GetTimestamp();
        }
    }

    private async Task<bool> TryDeliverAsync(FeedBatch batch, CancellationToken held)
    {
        // The batches before the copy's flush are empty. They must not replace the cursor by null, which would allow a new start.
        if (batch.IsCopying && _read.Cursor is not null) throw StartOverException.ForAnotherCopy();
        if (!batch.IsCopying && _ahead is not null) _ahead.Cursor = batch.Cursor;
        var (changes, reason) = Select(batch);
        if (reason is not null && (definition.CanRebuild || !_source.HasOneOrder)) throw new StartOverException(reason);

        // D2: the cursors of a copy are not stored, because no copy can be continued.
        var end = new Progress(definition.SourceText, batch.IsCopying ? null : batch.Cursor, Math.Max(0, _read.Done - changes.Count));
        bool hasNews = _read.Done < changes.Count;
        bool canSplit = _source.HasOneOrder || _read.Cursor is null;
        for (int start = _read.Done, changesMax = Chunks.ChangesMax; start < changes.Count;)
        {
            int next = canSplit ? Chunks.EndOf(changes, start, changesMax) : changes.Count;
            bool isLast = next == changes.Count && reason is null;
            var progress = isLast ? end : _read with { Done = _read.Cursor is null ? 0 : next };
            try
            {
                if (!await TryCommitAsync(changes[start..next], progress, canSplit, held).ConfigureAwait(false)) return false;
            }
            catch (WriteConflictException) when (canSplit && next - start > 1)
            {
                changesMax = (next - start) / 2;
                continue;
            }

            status.Advance(next - start, isCopying: progress.Cursor is null, isCurrent: isLast && batch.Behind == 0);
            start = next;
        }

        if (reason is not null) throw new StartOverException(reason);
        _read = end;
        return hasNews || await TryIdleAsync(batch, held).ConfigureAwait(false);
    }

    /// <summary>The changes for the handler, up to one after which the subscription must start over.</summary>
    private (List<FeedChange> Changes, string? Reason) Select(FeedBatch batch)
    {
        List<FeedChange> changes = [];
        foreach (var change in batch.Changes)
        {
            if (_source.ReasonToStartOver(change, definition.CanRebuild) is { } reason)
            {
                // Each copy of a database or a bucket begins with a flush, which has nothing to remove then.
                if (!_hasNoResults || change.Operation != "flush") return (changes, reason);
            }
            else if (_source.Selects(change))
            {
                changes.Add(change);
                _hasNoResults = false;
            }
        }

        _hasNoResults &= batch.IsCopying;
        return (changes, null);
    }

    private async Task<bool> TryCommitAsync(List<FeedChange> changes, Progress progress, bool canSplit, CancellationToken held)
    {
        status.Handle(changes[0].Time);
        int attempts = 0;
        if (!await keeper.TryCommitAsync(progress, PrepareAsync, isReset: false, held, canSplit && changes.Count > 1).ConfigureAwait(false))
            return false;
        Note(progress);
        _search = (_storedAt, null);
        return true;

        async Task<IReadOnlyList<Func<TWriter, Task>>> PrepareAsync(SubscriptionContext context)
        {
            if (attempts++ > 0 && _ahead is not null) await _ahead.CheckAsync(held).ConfigureAwait(false);
            var typed = await _source.TranslateAsync(changes, context).ConfigureAwait(false);
            return typed.ConvertAll<Func<TWriter, Task>>(change => writer => definition.Handle(change, writer, context));
        }
    }

    /// <summary>Storing a cursor moves the cursor, so it must not cause the next write. A read finds a rebuild or a lost target.</summary>
    private async Task<bool> TryIdleAsync(FeedBatch batch, CancellationToken held)
    {
        if (_read.Cursor != _stored.Cursor && (_stored.Cursor is null || clock.GetElapsedTime(_storedAt) >= IdleStoreInterval))
        {
            if (!await keeper.TryStoreAsync(_read, held).ConfigureAwait(false)) return false;
            Note(_read);
        }
        else if (clock.GetElapsedTime(_lookedAt) >= LookInterval)
        {
            if (!await keeper.IsUnchangedAsync(held).ConfigureAwait(false)) return false;
            _lookedAt = clock.GetTimestamp();
        }

        if (batch.Behind == 0) await SearchSourceAsync(held).ConfigureAwait(false);

        // Any node sends a first batch. It shows nothing of the changes after it, which may be the ones that fail.
        if (batch.Behind == 0) status.Advance(changes: 0, isCopying: false, isCurrent: true, _search?.Absence);
        else status.Live();
        return true;
    }

    /// <summary>A mistyped name would otherwise look like a source without changes.</summary>
    private async Task SearchSourceAsync(CancellationToken held)
    {
        if (_search is { } last && (last.Absence is null || clock.GetElapsedTime(last.At) < LookInterval)) return;
        _search = (clock.GetTimestamp(), await _source.DescribeAbsenceAsync(held).ConfigureAwait(false));
    }

    private void Note(Progress stored)
    {
        _stored = stored;
        _storedAt = _lookedAt = clock.GetTimestamp();
    }
}
