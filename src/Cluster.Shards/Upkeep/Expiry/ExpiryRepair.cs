using Cluster.Commands.Dump;
using Cluster.Commands.Execution;
using Cluster.Commands.Notes;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep.Expiry;

/// <summary>
/// Writes keys again whose time to live was counted from a future time (docs/design/time.md). The leader does it in the background.
/// The newest clock record says that it is due, and another one ends it. A new leader starts over. That changes no key twice, because
/// a key is written only while it has the wrong expiry time.
/// </summary>
internal sealed class ExpiryRepair(ReplicaContext context, Term term, WatchedKeys watched, Func<bool> mayAppend)
{
    private const long FailurePauseMicros = 60_000_000;

    private readonly ShardStore _store = context.Store;
    private FutureExpiryScan? _scan;
    private bool _running;
    private long _pausedUntil;
    private long _repaired;

    /// <summary>True as long as the repair is not finished.</summary>
    public bool Continue(long now)
    {
        if (_store.LastClock is not { RepairThrough.IsNone: false } record)
        {
            _scan = null;
            return false;
        }

        if (_scan is null) (_scan, _running) = (new FutureExpiryScan(_store, record, context.Mailbox), false);
        if (!_running) _scan.ReadsWholeStrings = PagedStrings.HasFeed(_store);
        if (!_running && now >= _pausedUntil && _store.CommitLsn > record.RepairThrough) _running = context.Workers.TryRun(_scan);
        return true;
    }

    public void ScanDone(FutureExpiryScan scan, long now)
    {
        if (scan != _scan) return;
        _running = false;
        context.Cell.LeaderFailures.Note("expiry times from the future cannot be corrected", scan.Failure?.Message);
        if (scan.Failure is { } failure)
        {
            context.Logger.Warning("expiry times from the future cannot be corrected now; the next attempt is in a minute: {Cause}",
                failure.Message);
            _pausedUntil = now + FailurePauseMicros;
            return;
        }

        if (!mayAppend()) return;
        scan.Found.RemoveAll(TryRepair);
        // What is left was changed meanwhile, or was rejected. It waits for the next tick.
        if (scan.Found.Count == 0 && !scan.IsAtEnd) Continue(now);
        else if (scan.Found.Count == 0 && _store.Log.HasRoom) Finish();
    }

    private bool TryRepair(FutureExpiry found)
    {
        var lookup = _store.Find(found.Key);
        if (!lookup.Found || lookup.ExpiresAt != found.Wrong) return true;
        // A feed takes values from records, so the head of a string is not enough for it.
        bool needsText = lookup.Tag == StringHead.Tag && _scan!.ReadsWholeStrings;
        if (needsText && (found.Text is null || lookup.Location != found.Location)) return false;
        byte[]? value = found.Value;
        if (value is null || lookup.Location != found.Location)
        {
            value = new byte[lookup.ValueLength(found.Key.Length)];
            if (_store.ReadFromMemory(lookup.Location, found.Key, value) != ValueReadOutcome.Copied) return false;
        }

        var result = needsText && StringHead.Read(value) is var head
            ? new PagedStrings(_store, isNewest: true)
                .AppendSet(term, context.Stamp(), session: default, found.Key, found.Text, found.Right, head.PageBits, head)
            : KeyTags.TypeOf(lookup.Tag) != KeyType.String && _store.ReplicationSlots.Newest.WantsElements
                && _store.Databases.DatabaseOf(SpaceKeys.SpaceOf(found.Key)) != DatabaseTable.None
                ? AppendNoted(found, value, lookup.Tag)
            : _store.AppendPut(term, context.Stamp(), session: default, found.Key, value, found.Right, lookup.Tag);
        if (!result.Appended) return false;
        if (!watched.IsEmpty) watched.Changed(_store.HashOf(found.Key), result.Lsn);
        _repaired++;
        return true;
    }

    /// <summary>A hash that ends with its fields is stored with their time, which is not the key's own.</summary>
    private AppendResult AppendNoted(FutureExpiry found, byte[] head, byte tag)
    {
        var keys = new StagedKeys(_store, context.Hybrid);
        keys.Open(KeyView.Newest, shard: 0, context.Hybrid.Now);
        keys.Writes.IsAccepted = true;
        // The keys of one space have no header, and would count as names in the selected database.
        keys.Database = keys.Table.DatabaseOf(SpaceKeys.SpaceOf(found.Key))!.Value;
        var name = SpaceKeys.NameOf(found.Key);
        keys.Put(name, head, tag, found.Right);
        if (tag == KeyTags.EndsWithFields) keys.Keyspace.Note.Add(name, new NoteWriter(0));
        else keys.Keyspace.Note.Begin(NoteCode.PExpireAt, name)!.Add(DumpFormat.MillisOf(keys.Keyspace, found.Right));
        keys.StageNote(isSystem: false);
        var result = _store.AppendKeys(term, context.Stamp(), session: default, keys.Writes.Bytes, keys.Writes.Operations);
        keys.Close();
        return result;
    }

    private void Finish()
    {
        long timestamp = Math.Max(context.Stamp(), _store.Log.LastTimestamp);
        _store.AppendClock(term, timestamp, _store.LastClock!.Value with { Leap = 0, RepairThrough = Lsn.None, FoundAt = 0 });
        context.Logger.Warning("the log held times from the future; timestamps are right again, and {Keys} expiry times were corrected",
            _repaired);
        _scan = null;
    }
}
