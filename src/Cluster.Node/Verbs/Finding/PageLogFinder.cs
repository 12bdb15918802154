using System.Globalization;
using System.Text;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Node.Verbs.Archive;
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
    private ScratchFolder? _folder;

    /// <summary>The parts of the transaction that is being stored.</summary>
    private FileStream? _parts;

    private bool _isCurrent;

    public override Func<ReadOnlySpan<byte>, bool> Keys =>
        key => key.StartsWith(_partPrefix) || key.StartsWith(_entryPrefix) || key.SequenceEqual(DeletionKey);

    /// <summary>The key whose values show a deletion of the whole file.</summary>
    protected abstract byte[] DeletionKey { get; }

    public override IEnumerable<int> ShardsIn(ArchiveCatalog catalog) => ChangeSearch.ShardsOf(catalog, 0, Encoding.UTF8.GetBytes(name));

    public override async Task TakeAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if (change.Operations is not { } operations) return;
        _isCurrent &= earlier.Continues(change);
        foreach (var (key, _, value) in operations)
        {
            if (value is null) continue;
            if (key.AsSpan().SequenceEqual(DeletionKey)) await TakeDeletionAsync(change, value, cancellation).ConfigureAwait(false);
            else if (key.AsSpan().StartsWith(_partPrefix)) await TakePartAsync(change, key, value, cancellation).ConfigureAwait(false);
            else TakeEntry(change, PageLogFormat.ReadEntry(0, value));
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

    /// <summary>Applies a transaction to the copy, and adds the line for it.</summary>
    protected abstract void Apply(ArchivedChange change, PageLogEntry entry, Stream content);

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

    /// <summary>An entry's descriptor follows its last part in the same record.</summary>
    private void TakeEntry(ArchivedChange change, PageLogEntry entry)
    {
        _parts!.SetLength(entry.Bytes);
        _parts.Position = 0;
        Apply(change, entry, _parts);
    }
}
