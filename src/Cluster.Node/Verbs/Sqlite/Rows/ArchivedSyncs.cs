using System.Text;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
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
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _name;
    private readonly byte[] _headKey;
    private readonly ReplayedDatabase _database;

    /// <summary>The parts of the sync that is being appended.</summary>
    private readonly FileStream _parts;
    private PageLogHead _head;
    private RestorePlanSession _planning;
    private RestorePlan _reached;

    private ArchivedSyncs(
        string name, PageLogHead head, RestorePlanSession planning, RestorePlan start, ReplayedDatabase database, string folder)
    {
        _name = name;
        _headKey = PageLogFormat.HeadKey(ArchivedDatabase.LogOf(name));
        _head = head;
        _planning = planning;
        _reached = start;
        _database = database;
        _parts = File.Create(Path.Combine(folder, "sync.ltx"));
    }

    /// <param name="head">Of the log at the start.</param>
    /// <param name="database">Has the state of the start, and gets the syncs.</param>
    public static async Task<ArchivedSyncs> OpenAsync(
        ArchivedMoment start, string name, PageLogHead head, ReplayedDatabase database, string folder, CancellationToken cancellation)
    {
        var planning = await ListAsync(start.Archive, known: null, cancellation).ConfigureAwait(false);
        var plan = await PlanAsync(planning, start, cancellation).ConfigureAwait(false);
        return new(name, head, planning, plan, database, folder);
    }

    /// <summary>Brings the database to a later moment.</summary>
    public async Task AdvanceAsync(ArchivedMoment moment, CancellationToken cancellation)
    {
        // The last listing may be older than the moment, and a plan looks again only while the moment is recent.
        _planning = await ListAsync(moment.Archive, _planning.Catalog, cancellation).ConfigureAwait(false);
        var plan = await PlanAsync(_planning, moment, cancellation).ConfigureAwait(false);
        foreach (int shard in ShardsUpTo(plan))
        {
            // A child of a move has no change of its own before it is filled, and a parent none after the move.
            var chains = _planning.Catalog.Chains(shard);
            var after = EndIn(_reached, shard) ?? chains.Filled?.Lsn ?? throw Gap();
            var through = EndIn(plan, shard) ?? chains.Seal?.Lsn ?? throw Gap();
            await ReadAsync(moment.Archive, shard, after, through, cancellation).ConfigureAwait(false);
        }

        _reached = plan;
    }

    public void Dispose() => _parts.Dispose();

    private static Lsn? EndIn(RestorePlan plan, int shard) => plan.Shards.FirstOrDefault(one => one.Shard == shard)?.Through;

    private static async Task<RestorePlanSession> ListAsync(OpenArchive archive, ArchiveCatalog? known, CancellationToken cancellation)
    {
        var catalog = await ArchiveCatalog.ReadAsync(archive.Store, archive.Root, archive.Retries, known, cancellation)
            .ConfigureAwait(false);
        return new(archive.Store, catalog, archive.Identities, archive.Retries);
    }

    private static async Task<RestorePlan> PlanAsync(RestorePlanSession planning, ArchivedMoment moment, CancellationToken cancellation)
    {
        var plan = await planning.PlanSoonAsync(moment.Request, Patience, moment.Errors.WriteLine, cancellation).ConfigureAwait(false);
        return plan.IsPossible ? plan : throw new RestoreRefusedException(plan.Problems, planning.Damage);
    }

    /// <summary>The shards that have had the log, in order.</summary>
    private List<int> ShardsUpTo(RestorePlan plan)
    {
        int slot = HashSlot.Of(Encoding.UTF8.GetBytes(_name));
        if (_planning.Catalog.History is not { } history) return [ShardIn(ArchiveHosting.HashSlotsOf(_planning.Catalog.ShardCount))];
        var moves = history.Moves.Where(move => move > _reached.Move && move <= plan.Move).Prepend(_reached.Move);
        return [.. moves.Select(move => ShardIn(history.SettledAfter(move).HashSlots)).Distinct()];

        int ShardIn(IEnumerable<ArchivedHashSlots> ranges) => ranges.First(range => range.From <= slot && slot <= range.To).Shard;
    }

    private async Task ReadAsync(OpenArchive archive, int shard, Lsn last, Lsn through, CancellationToken cancellation)
    {
        while (last < through)
        {
            try
            {
                foreach (var step in _planning.Catalog.Chains(shard).Chains.SelectMany(chain => chain.Steps))
                {
                    var end = Lsn.Min(step.Through, through);
                    if (step.After > last || end <= last) continue;
                    await RangeReader.ReadAsync(
                        archive.Store, archive.Root, step.Object, step.Range, archive.Identities, archive.Retries, () => Visit,
                        cancellation).ConfigureAwait(false);

                    // A transfer that is repeated begins with the first record again.
                    void Visit(in RecordView record)
                    {
                        if (record.Lsn != last.Next || record.Lsn > end) return;
                        if (record.Kind == RecordKind.Keys) Take(record.Payload);
                        last = record.Lsn;
                    }
                }

                if (last < through) throw Gap();
            }
            catch (ArchiveException error)
            {
                // A live archive merges its objects. The next attempt avoids this one.
                if (!await _planning.LearnAsync(error, cancellation).ConfigureAwait(false)) throw;
            }
        }
    }

    private void Take(ReadOnlySpan<byte> operations)
    {
        if (!TryFind(operations, _headKey, out var value)) return;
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
