using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Archive;
using Cluster.Platform;
using Cluster.Server.Buckets;
using Cluster.Shards.PageLogs;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.Recovery;

/// <summary>An entry at level 0 of a page log. It has one transaction more than <see cref="EntrySteps"/>.</summary>
/// <param name="Content">Valid until the next entry.</param>
internal sealed record ArchivedEntry(PageLogEntry Descriptor, Stream Content, List<byte[]> Steps);

/// <summary>A copy of a database or bucket that goes through its transactions.</summary>
internal interface IReplay
{
    /// <summary>Applies those with these indexes. They follow the last that were applied.</summary>
    void Apply(ArchivedEntry entry, int first, int count);

    /// <summary>The database or bucket was deleted.</summary>
    void Clear();
}

/// <summary>
/// Reads the transactions of a page log from the archive's records, in order. The page log of a past moment would not do, because it
/// keeps only its newest entries.
/// Invariant: no change of the log is missed or taken twice, also across a move, because each raises the head's revision by one.
/// </summary>
internal sealed class ArchivedEntries : IDisposable
{
    private readonly string _log;
    private readonly string _folder;
    private readonly byte[] _headKey;

    /// <summary>The parts of the entry that is being appended.</summary>
    private readonly Stream _parts;
    private PageLogHead _head;
    private ArchivedMoment _reached;

    /// <summary>How many steps of the next entry were applied.</summary>
    private int _appliedSteps;

    private ArchivedEntries(string log, PageLogHead head, ArchivedMoment reached, string folder)
    {
        _log = log;
        _folder = folder;
        _headKey = PageLogFormat.HeadKey(log);
        _parts = ScratchFile.Create(folder);
        _head = head;
        _reached = reached;
    }

    private string Name => _log[(_log.IndexOf('/') + 1)..];

    /// <summary>Begins at the last entry that the log has.</summary>
    /// <param name="log">As it was at the moment.</param>
    public static async Task<ArchivedEntries> OpenAsync(ArchivedMoment moment, PageLog log, string folder, CancellationToken cancellation)
    {
        var head = await log.ReadHeadAsync(cancellation).ConfigureAwait(false);
        var entries = new ArchivedEntries(log.Name, head, moment, folder);
        for (long part = 0; part < head.Levels[0].StagedParts; part++)
            entries._parts.Write(await log.ReadPartAsync(0, head.Levels[0].StagedLast, part, cancellation).ConfigureAwait(false));
        return entries;
    }

    /// <summary>Another reader that goes on from the same transaction.</summary>
    public ArchivedEntries Fork()
    {
        var fork = new ArchivedEntries(_log, _head, _reached, _folder) { _appliedSteps = _appliedSteps };
        _parts.Position = 0;
        _parts.CopyTo(fork._parts);
        return fork;
    }

    /// <summary>Applies the transactions up to a moment. The last of them may be steps of an entry whose record is after it.</summary>
    /// <param name="present">No record after it is read.</param>
    public async Task AdvanceAsync(IReplay replay, ArchivedMoment moment, ArchivedMoment present, CancellationToken cancellation)
    {
        if (moment != _reached) await _reached.ReadRecordsUntilAsync(moment, Name, TakeWhole, cancellation).ConfigureAwait(false);
        _reached = moment;

        long time = moment.Request.Time!.Value;
        long lastTime = Math.Min(time + EntrySteps.CountMax, present.Request.Time!.Value);
        if (lastTime <= time) return;
        var end = moment with { Request = RestoreRequest.AtTime(lastTime) with { IfUncertain = moment.Request.IfUncertain } };
        bool hasStopped = false;
        await moment.ReadRecordsUntilAsync(end, Name, TakeSteps, cancellation).ConfigureAwait(false);

        void TakeWhole(in RecordView record)
        {
            if (NextHead(record) is not { } head) return;
            if (Deletes(head)) replay.Clear();
            if (TakeParts(record, head) is { } entry)
            {
                replay.Apply(entry, _appliedSteps, entry.Steps.Count + 1 - _appliedSteps);
                _appliedSteps = 0;
            }

            _head = head;
        }

        // The record that ends an entry or the log is read again by the next call.
        void TakeSteps(in RecordView record)
        {
            if (hasStopped || NextHead(record) is not { } head) return;
            var entry = TakeParts(record, head);
            hasStopped = entry is not null || Deletes(head);
            if (!hasStopped) _head = head;

            // An earlier stamp is that of a wrong clock, and says nothing about the steps.
            if (entry is null || record.Timestamp <= time) return;
            long firstTime = EntrySteps.TimeOf(0, entry.Steps.Count, record.Timestamp);
            int due = (int)Math.Clamp(time - firstTime + 1, _appliedSteps, entry.Steps.Count);
            if (due > _appliedSteps) replay.Apply(entry, _appliedSteps, due - _appliedSteps);
            _appliedSteps = due;
        }
    }

    public void Dispose() => _parts.Dispose();

    private static bool TryFind(ReadOnlySpan<byte> operations, byte[] key, out ReadOnlySpan<byte> value)
    {
        for (var rest = operations; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            value = operation.Value;
            if (operation.Kind == KeyOperationKind.Put && operation.Key.SequenceEqual(key)) return true;
        }

        value = default;
        return false;
    }

    /// <summary>A database ends when its log is cleared, and a bucket at the mark before that.</summary>
    private bool Deletes(PageLogHead head) => BucketLog.Exists(_head) && !BucketLog.Exists(head);

    /// <summary>Null if the record does not change the log, or was taken already.</summary>
    private PageLogHead? NextHead(in RecordView record)
    {
        if (record.Kind != RecordKind.Keys || !TryFind(record.Payload, _headKey, out var value)) return null;
        var head = PageLogFormat.ReadHead(value.ToArray());
        if (head.Revision <= _head.Revision) return null;
        return head.Revision == _head.Revision + 1 ? head : throw Gap();
    }

    /// <summary>Returns the entry if the record completes one.</summary>
    private ArchivedEntry? TakeParts(in RecordView record, PageLogHead head)
    {
        // A part is either staged, or the last of its entry. The first part replaces whatever was staged.
        var operations = record.Payload;
        foreach (long part in (long[])[0, _head.Levels[0].StagedParts])
        {
            if (!TryFind(operations, PageLogFormat.PartKey(_log, 0, _head.Position + 1, part), out var bytes)) continue;
            _parts.SetLength(part * PageLogEntry.PartBytes);
            _parts.Position = _parts.Length;
            _parts.Write(bytes);
            break;
        }

        if (head.Position <= _head.Position) return null;
        if (!TryFind(operations, PageLogFormat.EntryKey(_log, 0, _head.Levels[0].End), out var descriptor)) throw Gap();
        var steps = TryFind(operations, PageLogFormat.StepsKey(_log), out var value) ? EntrySteps.Read(value) : [];
        return new(PageLogFormat.ReadEntry(0, descriptor.ToArray()), _parts, steps);
    }

    private NodeRefusedException Gap() => new(
        $"the archive lacks some writes to {Name} after --since, so they cannot be kept; nothing was changed. "
        + "`cluster archive verify` lists what is missing, and `cluster archive restore --into` needs only one moment");
}
