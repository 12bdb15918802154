using System.Globalization;
using Cluster.Feed;
using Cluster.Node.Import;

namespace Cluster.Node.Feeds;

/// <summary>`export --into`: applies a feed to a running Redis or Valkey (docs/redis/moving.md). Blocks.</summary>
internal sealed class LiveExport(FeedClient feed, ExportTarget target, ImportLog log, CancellationToken stop)
{
    private const int ConfirmMillis = 2000;

    // Fields of the state.
    private const string Cursor = "cursor", HasFieldTimes = "field-times", IsCopied = "copied", IsFinishing = "finishing";

    /// <summary>A value of <see cref="IsFinishing"/>: the last writes were not applied.</summary>
    private const string IsDetached = "detached";

    /// <summary>Redis inserts and removes only by value, so the place gets a value that no list has.</summary>
    private const string InsertAt = """
        local old = redis.call('LINDEX', KEYS[1], ARGV[2])
        redis.call('LSET', KEYS[1], ARGV[2], ARGV[1])
        redis.call('LINSERT', KEYS[1], 'AFTER', ARGV[1], old)
        return redis.call('LSET', KEYS[1], ARGV[2], ARGV[3])
        """;

    private static readonly TimeSpan ReconnectPause = TimeSpan.FromMilliseconds(500);

    private readonly string _placeholder = Guid.NewGuid().ToString("N");
    private long _changes;
    private bool _hasMetJournal, _hasMetProducer;

    public static void Run(string at, string into, bool finishes, ImportLog log, CancellationToken stop)
    {
        var address = AddressOf(into);
        using var access = FeedAccess.OpenAsync(at, stop).GetAwaiter().GetResult();
        if (access.IsPartial) throw new NodeRefusedException("an export needs a user who may read all keys (~*) of all databases");
        for (var target = new ExportTarget(address, mustExist: finishes); ; target = AwaitReturn(target, stop))
        {
            try
            {
                using (target) Run(access, target, finishes, log, stop);
                return;
            }
            catch (IOException e)
            {
                // The feed's client reports its own connections as FeedException.
                if (finishes) throw new IOException($"{address.Seed}: {e.Message}", e);
                log.Say($"waiting for {address.Seed}: {e.Message.TrimEnd('.')}");
            }
        }
    }

    /// <summary>Ends an export whose cluster or slot is lost. Returns false if the target has only a part of the copy.</summary>
    public static bool Detach(string into, ImportLog log, CancellationToken stop)
    {
        using var target = new ExportTarget(AddressOf(into), mustExist: true);
        var (slot, isCopied) = (target.Slot, target.State.ContainsKey(IsCopied));
        target.State[IsFinishing] = IsDetached;
        target.Commit();
        HeldTimes.Release(target, target.State.ContainsKey(HasFieldTimes), stop);
        target.Commit(isLast: true);
        log.Say(isCopied ? "expiry is on. The target may lack the cluster's last writes" : "expiry is on, but the copy was not complete");
        log.Say($"if the cluster runs again, drop its replication slot {slot}");
        return isCopied;
    }

    private static void Run(FeedAccess access, ExportTarget target, bool finishes, ImportLog log, CancellationToken stop)
    {
        using var feed = access.ClientOf(target.Slot);
        var export = new LiveExport(feed, target, log, stop);
        try
        {
            string? ending = target.State.GetValueOrDefault(IsFinishing);
            if (ending == IsDetached) throw new ImportException("--detach has begun: repeat it") { IsFinal = true };
            if (finishes) export.Finish();
            else if (ending is not null) throw new ImportException("--finish has begun: repeat it") { IsFinal = true };
            else export.Follow(FeedRange.All);
        }
        catch (FeedException e) when (e.Error is FeedError.Gap or FeedError.OtherHistory or FeedError.NoSlot)
        {
            string cause = e.Error == FeedError.NoSlot ? $"its slot {target.Slot} is gone" : e.Message;
            throw new ImportException($"the export cannot continue: {cause}. --detach keeps what has arrived. {target.StartOver}")
            {
                IsFinal = true,
            };
        }
    }

    /// <summary>Waits without a limit, like a replica for its primary. The slot's limits end the export if that takes too long.</summary>
    private static ExportTarget AwaitReturn(ExportTarget lost, CancellationToken stop)
    {
        while (true)
        {
            stop.WaitHandle.WaitOne(ReconnectPause);
            stop.ThrowIfCancellationRequested();
            if (lost.TryReconnect() is { } target) return target;
        }
    }

    private static SourceAddress AddressOf(string into) => new(into.Contains("://") ? into : "redis://" + into, isTarget: true);

    private static long NumberOf(ReadOnlyMemory<byte> text) => long.Parse(text.Span, CultureInfo.InvariantCulture);

    private void Follow(FeedRange range)
    {
        string? cursor = target.State.GetValueOrDefault(Cursor);
        if (cursor is null) feed.CreateAsync(stop).GetAwaiter().GetResult();
        log.Say($"{(cursor is null ? "copying" : "resuming")} through the replication slot {target.Slot}");
        var (confirmedAt, hasCaughtUp, newest) = (Environment.TickCount64, range == FeedRange.UntilNow, (DateTimeOffset?)null);
        foreach (var batch in feed.ReadAsync(cursor, range, stop).ToBlockingEnumerable(stop))
        {
            Queue(batch.Changes);
            target.State[Cursor] = batch.Cursor;
            if (batch.IsCopying) target.State.Remove(IsCopied);
            else target.State[IsCopied] = "1";
            target.Commit();
            newest = batch.Changes is [.., { Time: { } time }] ? time : newest;
            Show(batch, batch.Behind == 0 ? null : DateTimeOffset.UtcNow - newest);
            if (!hasCaughtUp && (hasCaughtUp = batch.Behind == 0))
                log.Say("the target has caught up. To switch, stop the cluster's writers, and run this with --finish instead of --follow");
            if (Environment.TickCount64 - confirmedAt < ConfirmMillis) continue;
            feed.ConfirmAsync(batch.Cursor, stop).GetAwaiter().GetResult();
            confirmedAt = Environment.TickCount64;
        }
    }

    /// <summary>Each step can be repeated, and the state goes last.</summary>
    private void Finish()
    {
        if (!target.State.ContainsKey(IsFinishing)) Follow(FeedRange.UntilNow);
        target.State[IsFinishing] = "1";
        target.Commit();
        feed.DropAsync(stop).GetAwaiter().GetResult();
        log.Say("the target has every write that was acknowledged before this command; turning its expiry on");
        HeldTimes.Release(target, target.State.ContainsKey(HasFieldTimes), stop);
        target.Commit(isLast: true);
        log.Say("clients can switch now");
    }

    private void Show(FeedBatch batch, TimeSpan? lag)
    {
        _changes += batch.Changes.Count;
        if (batch.IsCopying) log.Show($"copying: {_changes} changes applied");
        else if (batch.Behind is { } behind)
            log.Show($"following: {_changes} changes applied, {behind} records and {Math.Max(0, lag?.TotalSeconds ?? 0):0.0} s behind");
    }

    private void Queue(IReadOnlyList<FeedChange> changes)
    {
        for (int i = 0; i < changes.Count; i++)
        {
            if (i + 1 < changes.Count && TryQueueRename(changes[i], changes[i + 1])) i++;
            else Queue(changes[i]);
        }
    }

    /// <summary>A copy whose source is then deleted would cost the target the size of the value.</summary>
    private bool TryQueueRename(FeedChange copy, FeedChange next)
    {
        if (copy.Operation != "copyfrom" || next.Operation != "del" || ExportTarget.IsState(copy.Database, copy.Key.Span)) return false;
        if (next.Database != NumberOf(copy.Arguments[1]) || !next.Key.Span.SequenceEqual(copy.Arguments[0].Span)) return false;
        if (next.Database == copy.Database) target.Queue(copy.Database, "RENAME", next.Key, copy.Key);
        else if (!next.Key.Span.SequenceEqual(copy.Key.Span)) return false;
        else
        {
            target.Queue(copy.Database, "UNLINK", copy.Key);
            target.Queue(next.Database, "MOVE", next.Key, copy.Database);
        }

        return true;
    }

    private void Queue(FeedChange change)
    {
        var (database, key, words) = (change.Database, change.Key, change.Arguments);
        if (ExportTarget.IsState(database, key.Span))
            throw new ImportException($"delete the cluster's key {ExportTarget.StateKey}. {target.StartOver}") { IsFinal = true };
        switch (change.Operation)
        {
            case "pexpireat" or "hpexpireat":
                if (change.Operation == "hpexpireat") target.State[HasFieldTimes] = "1";
                target.Queue(database, [change.Operation, key, HeldTimes.Hold(NumberOf(words[0]))], [.. words.Skip(1)]);
                break;
            case "del":
                target.Queue(database, "UNLINK", key);
                break;
            case "copyfrom":
                target.Queue((int)NumberOf(words[1]), "COPY", words[0], key, "DB", database, "REPLACE");
                break;
            case "lpop": // A pop would send the elements back.
                target.Queue(database, "LTRIM", key, words[0], -1);
                break;
            case "rpop":
                target.Queue(database, "LTRIM", key, 0, -1 - NumberOf(words[0]));
                break;
            case "linsertat":
                target.Queue(database, ["EVAL", InsertAt, 1, key, _placeholder], words);
                break;
            case "lremat":
                target.Queue(database, "LSET", key, words[0], _placeholder);
                target.Queue(database, "LREM", key, 1, _placeholder);
                break;
            case "xgroup":
                target.Queue(database, ["XGROUP", words[0], key], [.. words.Skip(1)]);
                break;
            case "xnack" when !target.HasStreamOptions: // An idle entry of a consumer without a name comes closest.
                target.Queue(database, "XCLAIM", key, words[0], "", 0, words[4], "TIME", 0, "RETRYCOUNT", words[6], "FORCE", "JUSTID");
                break;
            case "xcfgset" or "xidmprecord" when !target.HasStreamOptions:
                if (!_hasMetProducer) log.Say("leaving out the idempotent IDs of streams, which need Redis 8.8");
                _hasMetProducer = true;
                break;
            case "xidmprecord": // The target forgets an ID up to a second later than the cluster, and refuses its next use meanwhile.
                target.QueueOptional(database, [change.Operation, key], words);
                break;
            case "swapdb":
                target.QueueSwap(database, words[0]);
                break;
            case "flush":
                Flush(database, NumberOf(words[0]), NumberOf(words[1]), withLibraries: words.Count > 2);
                break;
            case "loadlibrary":
                target.Queue(database, "FUNCTION", "LOAD", "REPLACE", words[1]);
                break;
            case "deletelibrary":
                target.Queue(database, "FUNCTION", "DELETE", words[0]);
                break;
            case "addevent" or "deleteevents" or "deletepartition":
                if (!_hasMetJournal) log.Say("leaving out the journals of Akka.Persistence, which Redis cannot hold");
                _hasMetJournal = true;
                break;
            default:
                target.Queue(database, [change.Operation, key], words);
                break;
        }
    }

    /// <summary>A flush begins its batch. So the steps of a partial one commit with the old cursor, and a kill only repeats them.</summary>
    private void Flush(int database, long first, long last, bool withLibraries)
    {
        if (!target.Has(database)) return;
        if (withLibraries && database == 0 && first == 0) target.Queue(database, "FUNCTION", "FLUSH");
        if (last - first + 1 == HashSlot.Count)
        {
            target.QueueFlush(database);
            return;
        }

        foreach (var keys in target.Scan(database))
        {
            stop.ThrowIfCancellationRequested();
            keys.RemoveAll(key => HashSlot.Of(key) is var slot && (slot < first || slot > last));
            if (keys.Count == 0) continue;
            target.Queue(database, ["UNLINK", .. keys]);
            target.Commit();
        }
    }
}
