using Cluster.Commands.Dump;
using Cluster.Commands.Notes;
using Cluster.Shards.Contracts;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Status;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Expiry;

/// <summary>
/// Writes keys again whose time to live was counted from a future time (docs/design/time.md). The leader does it in the background.
/// The newest clock record says that it is due, and another one ends it. A new leader starts over. That changes no key twice, because
/// a key is written only while it has the wrong expiry time.
/// </summary>
internal sealed class ExpiryRepair(
    ShardStore store, HybridClock clock, WatchedKeys watched, IBlockingWorkers workers, IShardMailbox mailbox, IShardLogger logger,
    LastingFailures failures)
{
    private const long FailurePauseMicros = 60_000_000;

    private FutureExpiryScan? _scan;
    private Term _term;
    private bool _running;
    private long _pausedUntil;
    private long _repaired;

    /// <summary>Only while this replica leads. True as long as the repair is not finished.</summary>
    public bool Continue(Term term, long now)
    {
        if (store.LastClock is not { RepairThrough.IsNone: false } record)
        {
            _scan = null;
            return false;
        }

        if (_scan is null || term != _term) (_scan, _term, _running) = (new FutureExpiryScan(store, record, mailbox), term, false);
        if (!_running) _scan.ReadsWholeStrings = PagedStrings.HasFeed(store);
        if (!_running && now >= _pausedUntil && store.CommitLsn > record.RepairThrough) _running = workers.TryRun(_scan);
        return true;
    }

    public void ScanDone(FutureExpiryScan scan, Term term, bool mayAppend, long now)
    {
        if (scan != _scan) return;
        _running = false;
        failures.Note("expiry times from the future cannot be corrected", scan.Failure?.Message);
        if (scan.Failure is { } failure)
        {
            logger.Warning("expiry times from the future cannot be corrected now; the next attempt is in a minute: {Cause}",
                failure.Message);
            _pausedUntil = now + FailurePauseMicros;
            return;
        }

        if (!mayAppend || term != _term) return;
        scan.Found.RemoveAll(TryRepair);
        // What is left was changed meanwhile, or was rejected. It waits for the next tick.
        if (scan.Found.Count == 0 && !scan.IsAtEnd) Continue(term, now);
        else if (scan.Found.Count == 0 && store.Log.HasRoom) Finish();
    }

    private bool TryRepair(FutureExpiry found)
    {
        var lookup = store.Find(found.Key);
        if (!lookup.Found || lookup.ExpiresAt != found.Wrong) return true;
        // A feed takes values from records, so the head of a string is not enough for it.
        bool needsText = lookup.Tag == StringHead.Tag && _scan!.ReadsWholeStrings;
        if (needsText && (found.Text is null || lookup.Location != found.Location)) return false;
        byte[]? value = found.Value;
        if (value is null || lookup.Location != found.Location)
        {
            value = new byte[lookup.ValueLength(found.Key.Length)];
            if (store.ReadFromMemory(lookup.Location, found.Key, value) != ValueReadOutcome.Copied) return false;
        }

        var result = needsText && StringHead.Read(value) is var head
            ? new PagedStrings(store, isNewest: true)
                .AppendSet(_term, store.Stamp(clock), session: default, found.Key, found.Text, found.Right, head.PageBits, head)
            : KeyTags.TypeOf(lookup.Tag) != KeyType.String && store.ReplicationSlots.Newest.WantsElements
                && store.Databases.DatabaseOf(SpaceKeys.SpaceOf(found.Key)) != DatabaseTable.None
                ? AppendNoted(found, value, lookup.Tag)
            : store.AppendPut(_term, store.Stamp(clock), session: default, found.Key, value, found.Right, lookup.Tag);
        if (!result.Appended) return false;
        if (!watched.IsEmpty) watched.Changed(store.HashOf(found.Key), result.Lsn);
        _repaired++;
        return true;
    }

    /// <summary>A hash that ends with its fields is stored with their time, which is not the key's own.</summary>
    private AppendResult AppendNoted(FutureExpiry found, byte[] head, byte tag)
    {
        var keys = new StagedKeys(store, clock, Features.None);
        keys.Open(KeyView.Newest, shard: 0, clock.Now);
        keys.Writes.IsAccepted = true;
        // The keys of one space have no header, and would count as names in the selected database.
        keys.Database = keys.Table.DatabaseOf(SpaceKeys.SpaceOf(found.Key))!.Value;
        var name = SpaceKeys.NameOf(found.Key);
        keys.Put(name, head, tag, found.Right);
        if (tag == KeyTags.EndsWithFields) keys.Keyspace.Note.Add(name, new NoteWriter(0));
        else keys.Keyspace.Note.Begin(NoteCode.PExpireAt, name)!.Add(DumpFormat.MillisOf(keys.Keyspace, found.Right));
        keys.StageNote(isSystem: false);
        var result = store.AppendKeys(_term, store.Stamp(clock), session: default, keys.Writes.Bytes, keys.Writes.Operations);
        keys.Close();
        return result;
    }

    private void Finish()
    {
        long timestamp = Math.Max(store.Stamp(clock), store.Log.LastTimestamp);
        store.AppendClock(_term, timestamp, store.LastClock!.Value with { Leap = 0, RepairThrough = Lsn.None, FoundAt = 0 });
        logger.Warning("the log held times from the future; timestamps are right again, and {Keys} expiry times were corrected",
            _repaired);
        _scan = null;
    }
}
