using System.Globalization;
using System.Text;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Archive;
using Cluster.Shards.PageLogs;

namespace Cluster.Node.Verbs.Finding;

/// <summary>
/// Replays the transactions of a page log (docs/formats/page-log.md) on a temporary copy of its file.
/// Invariant: when a transaction is applied, the copy has the state of the transaction before it.
/// </summary>
internal abstract class PageLogFinder(string kind, string name, EarlierState earlier) : Finder
{
    private readonly string _log = $"{kind}/{name}";
    private readonly byte[] _partPrefix = PageLogFormat.PartKey($"{kind}/{name}", 0, 0, 0)[..^"0/0".Length];
    private readonly byte[] _entryPrefix = PageLogFormat.EntryKey($"{kind}/{name}", 0, 0)[..^"0".Length];
    private readonly byte[] _stepsKey = PageLogFormat.StepsKey($"{kind}/{name}");
    private ScratchFolder? _folder;

    /// <summary>The parts of the entry that is being stored.</summary>
    private FileStream? _parts;

    private bool _isCurrent;

    public override Func<ReadOnlySpan<byte>, bool> Keys => key =>
        key.StartsWith(_partPrefix) || key.StartsWith(_entryPrefix) || key.SequenceEqual(_stepsKey) || key.SequenceEqual(DeletionKey);

    public override int LeadMax => EntrySteps.CountMax;

    /// <summary>The key whose values show a deletion of the whole file.</summary>
    protected abstract byte[] DeletionKey { get; }

    public override IEnumerable<int> ShardsIn(ArchiveCatalog catalog) => ChangeSearch.ShardsOf(catalog, 0, Encoding.UTF8.GetBytes(name));

    public override async Task TakeAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if (change.Operations is not { } operations) return;
        _isCurrent &= earlier.Continues(change);
        List<byte[]> steps = [];
        foreach (var (key, _, value) in operations)
        {
            if (value is null) continue;
            if (key.AsSpan().SequenceEqual(DeletionKey)) await TakeDeletionAsync(change, value, cancellation).ConfigureAwait(false);
            else if (key.AsSpan().StartsWith(_partPrefix)) await TakePartAsync(change, key, value, cancellation).ConfigureAwait(false);
            else if (key.AsSpan().SequenceEqual(_stepsKey)) steps = EntrySteps.Read(value);
            else TakeEntry(change, PageLogFormat.ReadEntry(0, value), steps);
        }
    }

    public override void Dispose()
    {
        CloseCopy();
        _parts?.Dispose();
        _folder?.Dispose();
        base.Dispose();
    }

    protected abstract Task TakeDeletionAsync(ArchivedChange change, byte[] value, CancellationToken cancellation);

    /// <summary>Creates the copy in an empty folder.</summary>
    /// <param name="log">Its state; null for a file without transactions.</param>
    protected abstract Task OpenCopyAsync(string folder, PageLog? log, CancellationToken cancellation);

    protected abstract void CloseCopy();

    /// <summary>Applies an entry to the copy, and adds a line for each of its transactions.</summary>
    /// <param name="transactions">The entry's record, with the time of each.</param>
    protected abstract void Apply(ArchivedEntry entry, ArchivedChange[] transactions);

    /// <summary>The log is cleared, so its next transaction belongs to a new file.</summary>
    protected void Forget() => _isCurrent = false;

    /// <summary>Gives the copy the state before that record, unless it has it.</summary>
    protected async Task CatchUpAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if (_isCurrent) return;
        CloseCopy();
        _parts?.Dispose();
        _folder?.Dispose();
        _folder = ScratchFolder.Create(earlier.Scratch);
        Directory.CreateDirectory(_folder.Content);
        _parts = File.Create(Path.Combine(_folder.Content, "parts"));
        using var keys = await earlier.BeforeAsync(change, ArchivedKeys.OfPageLog(_log), cancellation).ConfigureAwait(false);
        var log = new PageLog(keys, _log);
        var head = await log.ReadHeadAsync(cancellation).ConfigureAwait(false);
        await OpenCopyAsync(_folder.Content, head.Position == 0 ? null : log, cancellation).ConfigureAwait(false);
        for (long part = 0; part < head.Levels[0].StagedParts; part++)
            _parts.Write(await log.ReadPartAsync(0, head.Levels[0].StagedLast, part, cancellation).ConfigureAwait(false));
        _isCurrent = true;
    }

    private async Task TakePartAsync(ArchivedChange change, byte[] key, byte[] value, CancellationToken cancellation)
    {
        await CatchUpAsync(change, cancellation).ConfigureAwait(false);
        long part = long.Parse(key.AsSpan(Array.LastIndexOf(key, (byte)'/') + 1), CultureInfo.InvariantCulture);
        _parts!.Position = part * PageLogEntry.PartBytes;
        _parts.Write(value);
    }

    /// <summary>An entry's descriptor follows its steps and its last part in the same record.</summary>
    private void TakeEntry(ArchivedChange change, PageLogEntry entry, List<byte[]> steps)
    {
        _parts!.SetLength(entry.Bytes);
        var times = Enumerable.Range(0, steps.Count + 1).Select(transaction => EntrySteps.TimeOf(transaction, steps.Count, change.Time));
        Apply(new(entry, _parts, steps), [.. times.Select(time => change with { Time = time })]);
    }
}
