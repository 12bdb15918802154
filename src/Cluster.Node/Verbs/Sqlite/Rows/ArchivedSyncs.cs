using Cluster.Node.Verbs.Archive;
using Cluster.Shards.PageLogs;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>
/// Reads the syncs of a database from the archive's records, in order. The page log of a past moment would not do, because it keeps
/// single syncs only for a minute.
/// Invariant: no change of the log is missed or taken twice, also across a move, because each raises the head's revision by one.
/// </summary>
internal sealed class ArchivedSyncs : IDisposable
{
    private readonly string _name;
    private readonly byte[] _headKey;
    private readonly ReplayedDatabase _database;

    /// <summary>The parts of the sync that is being appended.</summary>
    private readonly FileStream _parts;
    private PageLogHead _head;
    private ArchivedMoment _reached;

    /// <param name="head">Of the log at the start.</param>
    /// <param name="database">Has the state of the start, and gets the syncs.</param>
    public ArchivedSyncs(ArchivedMoment start, string name, PageLogHead head, ReplayedDatabase database, string folder)
    {
        _name = name;
        _headKey = PageLogFormat.HeadKey(ArchivedDatabase.LogOf(name));
        _head = head;
        _reached = start;
        _database = database;
        _parts = File.Create(Path.Combine(folder, "sync.ltx"));
    }

    /// <summary>Brings the database to a later moment.</summary>
    public async Task AdvanceAsync(ArchivedMoment moment, CancellationToken cancellation)
    {
        await _reached.ReadRecordsUntilAsync(moment, _name, Take, cancellation).ConfigureAwait(false);
        _reached = moment;
    }

    public void Dispose() => _parts.Dispose();

    private void Take(in RecordView record)
    {
        var operations = record.Payload;
        if (record.Kind != RecordKind.Keys || !TryFind(operations, _headKey, out var value)) return;
        var head = PageLogFormat.ReadHead(value.ToArray());
        if (head.Revision <= _head.Revision) return;
        if (head.Revision != _head.Revision + 1) throw Gap();
        if (head.ClearedIn != _head.ClearedIn) _database.Clear();

        // A part is either staged, or the last of its sync. The first part replaces whatever was staged.
        bool isComplete = head.Position == _head.Position + 1;
        long sync = _head.Position + 1;
        long staged = _head.Levels[0].StagedParts;
        foreach (long part in (long[])[0, staged])
        {
            if (!TryFind(operations, PageLogFormat.PartKey(ArchivedDatabase.LogOf(_name), 0, sync, part), out var bytes)) continue;
            _parts.SetLength(part * PageLogEntry.PartBytes);
            _parts.Position = _parts.Length;
            _parts.Write(bytes);
            break;
        }

        if (isComplete) _database.Apply(_parts);
        _head = head;
    }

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

    private NodeRefusedException Gap() => new(
        $"the archive lacks some writes to {_name} after --since, so they cannot be kept; nothing was changed. "
        + "`cluster archive verify` lists what is missing, and `cluster archive restore --into` needs only one moment");
}
