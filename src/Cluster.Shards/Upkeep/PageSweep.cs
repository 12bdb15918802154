using System.Runtime.InteropServices;
using Cluster.Commands.Collections;
using Cluster.Commands.Notes;
using Cluster.Commands.Protocol;
using Cluster.Platform.Threading;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Sessions;
using Cluster.Shards.Replica;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep;

/// <summary>
/// Deletes pages that nothing refers to, on the leader and a bounded number per round: those under garbage markers (C18), old
/// <see cref="LongReplies"/>, and notes without a slot. A marker goes last, so a new leader can start over.
/// </summary>
internal sealed class PageSweep(
    ReplicaContext context, Term term, UpkeepProgress progress, LongReplies recent, LongCommands longCommands, Func<bool> mayAppend)
    : ReplicaPart
{
    private const long PauseMicros = 10_000;
    private const long FailurePauseMicros = 10_000_000;
    private const int MarkersPerRead = 1024;
    private const int LookupsPerRound = 16 * 1024;
    private const int DeletesPerRound = 2048;

    private readonly ShardStore _store = context.Store;
    private readonly Queue<PageRange> _garbage = [];
    private readonly ByteBuffer _keys = new();
    private readonly List<KeyOperation> _deletes = [];
    private MarkerRead? _reading;
    private int _lookups;
    private long _nextAt;

    /// <summary>The next page of the first range.</summary>
    private long _index;

    // The replies of records through _cleaned are gone, and those through _stale may go. At _agesAt, _aging becomes _stale.
    private Lsn _cleaned;
    private Lsn _stale;
    private Lsn _aging;
    private long _agesAt;

    public override long DueAt => RoundDueAt is var due and < long.MaxValue && mayAppend() ? due : long.MaxValue;

    private long RoundDueAt =>
        _garbage.Count > 0 || _cleaned < _stale || (_store.MarkerCount > 0 && _reading is null) ? _nextAt
        : _store.PageCount > 0 && _cleaned < _store.LastLsn ? Math.Max(_agesAt, _nextAt)
        : long.MaxValue;

    public override void Advance(long now)
    {
        // Such a batch outlasts its timeout, so its retry may come late (C20).
        if (longCommands.HasWritten) _agesAt = Math.Max(_agesAt, now + context.WriteTimeoutMicros);
        if (now < DueAt) return;
        _nextAt = now + PauseMicros;
        if (now >= _agesAt)
        {
            (_stale, _aging, _agesAt) = (_aging, _store.LastLsn, now + 2 * context.WriteTimeoutMicros);
            recent.BeginPeriod();
        }

        if (_store.IsCongested) return;
        _lookups = 0;
        CollectReplies();
        CollectGarbage();
        if (!_store.ReplicationSlots.Newest.WantsElements) CollectNotes();
        bool isRefused = _deletes.Count > 0
            && !_store.AppendKeys(term, context.Stamp(), session: default, _keys.Span, CollectionsMarshal.AsSpan(_deletes)).Appended;
        _keys.Reset();
        _deletes.Clear();
        if (isRefused)
        {
            StartOver();
            _nextAt = now + context.ElectionTimeoutMicros;
        }
        else if (_garbage.Count == 0 && _store.MarkerCount > 0 && _reading is null)
        {
            ReadMarkers();
        }
    }

    public void ReadDone(MarkerRead read, long now)
    {
        if (read != _reading) return;
        _reading = null;
        foreach (var range in read.Ranges) _garbage.Enqueue(range);
        context.Cell.LeaderFailures.Note("the pages of deleted collections cannot be freed", read.Failure?.Message);
        if (read.Failure is not { } failure) return;
        context.Logger.Error(failure, "reading the markers of deleted collections has failed; their pages stay until it succeeds");
        _nextAt = now + FailurePauseMicros;
    }

    private bool HasRoom => _lookups < LookupsPerRound && _deletes.Count < DeletesPerRound;

    private void StartOver()
    {
        _garbage.Clear();
        (_reading, _index, _agesAt) = (null, 0, 0);
        _cleaned = _stale = _aging = Lsn.None;
    }

    private void CollectReplies()
    {
        // An older record shares its slot with one of these. A newer one may too, but this leader has written all those after _stale.
        _cleaned = new Lsn(Math.Max(_cleaned.Value, _stale.Value - LongReplies.Slots));
        while (_cleaned < _stale && HasRoom)
            if (!recent.HasSlotOf(_cleaned = _cleaned.Next)) DeleteIfStored(LongReplies.KeyOf(_cleaned));
    }

    /// <summary>The last notes outlive their slot. A refused deletion is repeated in a later round.</summary>
    private void CollectNotes()
    {
        DeleteIfStored(RecordNote.Page);
        byte[] key = RecordNote.SystemKey;
        if (_store.Find(key).Found)
            _store.AppendKeys(term, context.Stamp(), session: default, key, [new(KeyOperationKind.Delete, 0, key.Length, 0, 0)]);
    }

    private void CollectGarbage()
    {
        while (HasRoom && _garbage.TryPeek(out var range))
        {
            var marker = PageKey.MarkerOf(range.Owner);
            if (!_store.Find(marker).Found) _index = range.Count;
            while (_index < range.Count && HasRoom) DeleteIfStored(range.KeyAt(_index++));
            if (_index < range.Count) return;
            if (_store.Find(marker).Found) context.Cell.Traffic.Swept++;
            DeleteIfStored(marker);
            _garbage.Dequeue();
            _index = 0;
        }
    }

    private void DeleteIfStored(PageKey key)
    {
        _lookups++;
        if (!_store.Find(key).Found) return;
        _deletes.Add(new KeyOperation(KeyOperationKind.Delete, _keys.Length, PageKey.Bytes, 0, 0));
        _keys.Append(key);
    }

    private void ReadMarkers()
    {
        var places = new List<ValueLocation>();
        progress.MarkerCursor = _store.ScanMarkers(progress.MarkerCursor, MarkersPerRead, places);
        var read = new MarkerRead(_store, places, context.Mailbox);
        if (context.Workers.TryRun(read)) _reading = read;
    }
}

/// <summary>Reads garbage markers. Comes back to the shard as a message. A marker that has moved is found again later.</summary>
internal sealed class MarkerRead(ShardStore store, List<ValueLocation> places, IShardMailbox mailbox) : IBlockingWork, IShardEvent
{
    public List<PageRange> Ranges { get; } = [];

    public Exception? Failure { get; private set; }

    public void Run()
    {
        Span<byte> key = stackalloc byte[PageKey.Bytes];
        Span<byte> value = stackalloc byte[PageRange.Bytes];
        try
        {
            foreach (var place in places)
            {
                if (store.ReadKey(place, key, out _) != ValueReadOutcome.Copied) continue;
                if (store.ReadFromDisk(place, key, value) != ValueReadOutcome.Copied) continue;
                Ranges.Add(PageRange.Read(value));
            }
        }
        catch (Exception e) when (e is StorageException or IOException or InvalidOperationException or OutOfMemoryException)
        {
            Failure = e;
        }

        mailbox.Post(this);
    }
}
