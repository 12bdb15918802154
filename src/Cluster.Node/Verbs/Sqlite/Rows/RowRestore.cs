using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>`archive restore --into … --sqlite NAME`: writes rows of a past moment (docs/design/row-recovery.md).</summary>
/// <param name="copy">Of the running database.</param>
internal sealed class RowRestore(RestoreReview review, LocalDatabase past, LocalDatabase copy, CancellationToken cancellation)
{
    private readonly List<TableChanges> _tables = [];
    private readonly List<(Table Table, string Reason)> _refused = [];
    private long _written;

    public static Task<int> RunAsync(RestoreJob job, NamedData.Rows named, CancellationToken cancellation) =>
        RunningDatabase.ReportingAsync(job.Moment.Errors, () => ReadAndRestoreAsync(job, named, cancellation));

    private static async Task<int> ReadAndRestoreAsync(RestoreJob job, NamedData.Rows named, CancellationToken cancellation)
    {
        RunningDatabase.CheckName(named.Database);
        string name = job.NewName ?? named.Database;
        using var target = new RunningDatabase(job.Address, name);
        await target.CheckAsync(cancellation).ConfigureAwait(false);
        using var scratch = ScratchFolder.Create(job.Moment.Scratch ?? Path.GetTempPath());
        string folder = Directory.CreateDirectory(scratch.Content).FullName;
        string pastPath = Path.Combine(folder, "past.db");
        await ArchivedDatabase.RestoreAsync(job.Moment, named.Database, pastPath, cancellation).ConfigureAwait(false);
        using var past = new LocalDatabase(pastPath);
        var chosen = new TableChoice(named.Tables);
        chosen.Check(past.Tables, named.Database, $"at {job.Moment.Request}");
        using var copy = await target.CopyAsync(Path.Combine(folder, "copy.db"), cancellation).ConfigureAwait(false);

        // An import also brings back views, virtual tables and user_version.
        bool returnsWhole = chosen.IsAll && copy.ReadSchema().Count == 0;
        var restore = new RowRestore(job.Review, past, copy, cancellation);
        foreach (var table in past.Tables.Where(table => chosen.Has(table.Name)))
        {
            if (returnsWhole) restore.NoteMissing(table);
            else restore.Compare(new(table, past, copy));
        }

        foreach (var (table, reason) in restore._refused) job.Review.NoteFailure($"{table}", reason);
        if (job.Review.IsDryRun && !returnsWhole) await restore.WriteAsync(target: null).ConfigureAwait(false);
        if (!job.Review.MayWrite()) return job.Review.Code;
        if (returnsWhole)
        {
            past.Dispose();
            await target.FillAsync(pastPath, job.Moment.Errors, cancellation).ConfigureAwait(false);
        }
        else
        {
            await restore.WriteAsync(target).ConfigureAwait(false);
        }

        job.Review.Finish($"{restore._written} rows were written to {name} at {job.Address} as they were at {job.Moment.Request}");
        return job.Review.Code;
    }

    private void NoteMissing(Table table)
    {
        review.Note(Presence.Missing, $"{table}");
        if (table.Kind == TableKind.Virtual) return;
        foreach (var row in table.ReadRows(past))
        {
            cancellation.ThrowIfCancellationRequested();
            review.Note(Presence.Missing, table.NameOf(row.Key));
            _written++;
        }
    }

    private void Compare(TableComparison comparison)
    {
        var table = comparison.Table;
        if (comparison.Obstacle is not null && comparison.AreEqual())
        {
            review.Note(Presence.Equal, $"{table}");
            return;
        }

        if ((comparison.Obstacle ?? (comparison.SeemsRenumbered() ? TableComparison.Renumbered : null)) is { } obstacle)
        {
            review.Note(comparison.IsMissing ? Presence.Missing : Presence.Different, $"{table}", obstacle);
            if (comparison.IsMissing || review.Replaces) _refused.Add((table, obstacle));
            return;
        }

        var changes = new TableChanges(table);
        if (comparison.IsMissing) review.Note(Presence.Missing, $"{table}");
        foreach (var (row, current) in comparison.Pairs())
        {
            cancellation.ThrowIfCancellationRequested();
            var presence = current is null ? Presence.Missing
                : SqlValues.Comparer.Equals(row.Values, current.Values) ? Presence.Equal
                : Presence.Different;
            review.Note(presence, table.NameOf(row.Key));
            if (presence == Presence.Missing || (presence == Presence.Different && review.Replaces)) changes.Add(row, current);
        }

        bool writes = comparison.IsMissing || changes.Rows.Count > 0;
        string? reason = writes ? TableComparison.VirtualFollowerOf(table, comparison.IsMissing ? past : copy) : null;
        if (reason is null) _tables.Add(changes);
        else _refused.Add((table, reason));
    }

    /// <param name="target">Null for a dry run.</param>
    private async Task WriteAsync(RunningDatabase? target)
    {
        var writer = new RowWriter(past, copy, target, cancellation) { Finished = NoteOutcome };
        var sequences = past.ReadSequences();
        foreach (var changes in _tables)
        {
            long sequence = sequences.GetValueOrDefault(Table.Fold(changes.Past.Name));
            if (await writer.PrepareAsync(changes.Past, sequence).ConfigureAwait(false) is not { } reason) continue;
            review.NoteFailure($"{changes.Past}", reason);
            foreach (var change in changes.Rows) change.State = ChangeState.Blocked;
        }

        await writer.WriteAsync(WithParents()).ConfigureAwait(false);
    }

    /// <summary>Two states cannot tell an updated row from one that has reused a key, so each row counts as lost.</summary>
    private List<TableChanges> WithParents()
    {
        var others = past.Tables.ExceptBy(_tables.Select(changes => changes.Past.Name), table => table.Name);
        List<TableChanges> all = [.. _tables, .. others.Select(table => new TableChanges(table.KeyedFor(past)))];
        TableChanges.AddParents(all, ForeignKey.ReadAll(copy), past);
        foreach (var table in all)
        {
            table.Classify(table.Parents, past, copy);
            foreach (var row in table.Rows.Concat(table.Parents)) row.IsLost = true;
            foreach (var row in table.Rows) row.MayAdopt = review.Replaces;
        }

        return all;
    }

    private void NoteOutcome(RowChange change, Refusal? refusal)
    {
        if (refusal is null) _written++;
        else if (ReferenceEquals(refusal, Refusal.Overtaken) && !change.IsInLater) review.NoteOvertaken($"{change}");
        else review.NoteFailure($"{change}", refusal.Reason);
    }
}
