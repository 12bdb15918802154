using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>`archive undo --sqlite NAME`: takes back what a span has done to rows (docs/design/row-recovery.md).</summary>
/// <param name="copy">Of the running database, from after the last transaction that <paramref name="later"/> has seen.</param>
internal sealed class RowUndo(
    UndoJob job, TableChoice chosen, RowMistake mistake, LaterWrites later, ReplayedDatabase history, LocalDatabase past,
    LocalDatabase copy)
{
    private const string WrittenLater = "it was written after the mistake";

    public static Task<int> RunAsync(UndoJob job, NamedData.Rows named, CancellationToken cancellation) =>
        RunningDatabase.ReportingAsync(job.Before.Errors, () => ReadAndUndoAsync(job, named, cancellation));

    private static async Task<int> ReadAndUndoAsync(UndoJob job, NamedData.Rows named, CancellationToken cancellation)
    {
        using var target = new RunningDatabase(job.Address, named.Database);
        await target.CheckAsync(cancellation).ConfigureAwait(false);
        using var scratch = ScratchFolder.Create(job.Before.Scratch ?? Path.GetTempPath());
        string folder = Directory.CreateDirectory(scratch.Content).FullName;
        string pastPath = Path.Combine(folder, "past.db");
        using var entries = await RestorePastAsync(job, named.Database, pastPath, cancellation).ConfigureAwait(false);
        using var span = entries.Fork();
        using var history = ReplayedDatabase.CopyOf(pastPath, Path.Combine(folder, "history.db"));

        await entries.AdvanceAsync(history, job.After, job.Present, cancellation).ConfigureAwait(false);
        var chosen = new TableChoice(named.Tables);
        RowMistake mistake;
        using (var start = new LocalDatabase(pastPath))
        {
            chosen.Check(start.Tables.Concat(history.State.Tables), named.Database, "at --since or --until");
            mistake = new(start, history.State, cancellation);
        }

        await MarkLostInSpanAsync(job, span, pastPath, mistake, cancellation).ConfigureAwait(false);
        using var past = new LocalDatabase(pastPath);
        var later = new LaterWrites(mistake.Changes, history.State);
        history.Watcher = later;
        await entries.AdvanceAsync(history, job.Present, job.Present, cancellation).ConfigureAwait(false);

        using var copy = await target.CopyAsync(Path.Combine(folder, "copy.db"), cancellation).ConfigureAwait(false);
        var undo = new RowUndo(job, chosen, mistake, later, history, past, copy);
        if (undo.ReturnsWhole()) await undo.FillAsync(target, pastPath, cancellation).ConfigureAwait(false);
        else await undo.WriteAsync(job.IsDryRun ? null : target, cancellation).ConfigureAwait(false);
        return job.Finish();
    }

    /// <summary>Creates the database as it was before the mistake, and returns the reader of what follows.</summary>
    private static async Task<ArchivedEntries> RestorePastAsync(UndoJob job, string name, string path, CancellationToken cancellation)
    {
        using var archived = await ArchivedDatabase.ReadAsync(job.Before, name, cancellation).ConfigureAwait(false);
        await archived.RestoreAsync(path, cancellation).ConfigureAwait(false);
        using var entries = await ArchivedEntries.OpenAsync(job.Before, archived.Log, Path.GetDirectoryName(path)!, cancellation)
            .ConfigureAwait(false);
        using var past = new ReplayedDatabase(path);
        await entries.AdvanceAsync(past, job.Before, job.Present, cancellation).ConfigureAwait(false);
        return entries.Fork();
    }

    /// <summary>A row that was deleted, and whose key was used again, looks updated at the span's end. Only a replay tells.</summary>
    /// <param name="pastPath">It must not be open.</param>
    private static async Task MarkLostInSpanAsync(
        UndoJob job, ArchivedEntries entries, string pastPath, RowMistake mistake, CancellationToken cancellation)
    {
        if (!mistake.Changes.SelectMany(Updated).Any()) return;
        string folder = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(pastPath)!, "span")).FullName;
        using (var span = ReplayedDatabase.CopyOf(pastPath, Path.Combine(folder, "span.db")))
        {
            span.Watcher = new(mistake.Changes, Updated, span.State);
            await entries.AdvanceAsync(span, job.After, job.Present, cancellation).ConfigureAwait(false);
        }

        Directory.Delete(folder, recursive: true);

        static IEnumerable<RowChange> Updated(TableChanges table) => table.Rows.Where(row => row.IsInPast && row.IsInLater);
    }

    private static UndoEffect EffectOf(RowChange change) =>
        !change.IsInLater ? UndoEffect.Restored : change.IsInPast ? UndoEffect.Reverted : UndoEffect.Removed;

    /// <summary>The span has deleted or emptied the database, and it has had none of its tables since.</summary>
    private bool ReturnsWhole() => chosen.IsAll && mistake is { LeftNothing: true, LostSchema.Count: > 0 } && copy.ReadSchema().Count == 0
        && job.Kept.IsEmpty && !mistake.Tables.Exists(table => later.WasDropped(table.Changes));

    /// <summary>An import also brings back views, virtual tables and user_version.</summary>
    private async Task FillAsync(RunningDatabase target, string pastPath, CancellationToken cancellation)
    {
        foreach (var table in past.Tables.Where(table => history.SequenceOf(table) > 0 && past.HasAutoIncrement(table)))
            Array.ForEach(RowWriter.RaiseSequence(table.Name, history.SequenceOf(table)), query => past.First(query));
        past.Dispose();
        if (!job.IsDryRun) await target.FillAsync(pastPath, job.Before.Errors, cancellation).ConfigureAwait(false);
        foreach (var table in mistake.Tables)
        {
            job.Note(UndoEffect.Restored, $"{table.Table}");
            foreach (var change in table.Changes.Rows) job.Note(UndoEffect.Restored, $"{change}");
        }
    }

    /// <param name="target">Null for a dry run.</param>
    private async Task WriteAsync(RunningDatabase? target, CancellationToken cancellation)
    {
        var writer = new RowWriter(past, copy, target, cancellation) { Finished = NoteOutcome };
        foreach (var table in mistake.Tables)
        {
            if (chosen.Has(table.Table.Name)) await PrepareAsync(table, writer).ConfigureAwait(false);
            else LeaveAlone(table);
        }

        foreach (var table in mistake.Created.Where(table => chosen.Has(table.Name)))
        {
            if (copy.Find(table.Name) is null) job.Note(UndoEffect.Unchanged, $"{table}");
            else job.Note(UndoEffect.Conflict, $"{table}", "the span has created or renamed it, and an undo drops no table");
        }

        foreach (var table in mistake.Changes) table.Classify(table.Parents.Where(parent => parent.IsLost), past, copy);
        await writer.WriteAsync(mistake.Changes).ConfigureAwait(false);
        foreach (var entry in mistake.LostSchema.Except(copy.ReadSchema()).Where(entry => chosen.Has(entry.Table)))
            job.Listing.Say($"the span has dropped or altered the {entry}, and its definition is not taken back");
    }

    private void NoteOutcome(RowChange change, Refusal? refusal) =>
        job.Note(refusal is null ? EffectOf(change) : UndoEffect.Conflict, $"{change}", refusal?.Reason);

    /// <summary>Creates a dropped table, and leaves pending the rows that may be written.</summary>
    private async Task PrepareAsync(TableMistake touched, RowWriter writer)
    {
        var table = touched.Table;
        bool isMissing = copy.Find(table.Name) is null;
        string? obstacle = ObstacleOf(touched) ?? job.WhyKeep($"{table}")
            ?? await writer.PrepareAsync(table, history.SequenceOf(table)).ConfigureAwait(false);
        if (obstacle is not null)
        {
            bool isEqual = new TableComparison(table, past, copy).AreEqual();
            foreach (var change in touched.Changes.Rows) change.State = isEqual ? ChangeState.Done : ChangeState.Blocked;
            job.Note(isEqual ? UndoEffect.Unchanged : UndoEffect.Conflict, $"{table}", isEqual ? null : obstacle);
            return;
        }

        if (touched.IsDropped) job.Note(isMissing ? UndoEffect.Restored : UndoEffect.Unchanged, $"{table}");
        foreach (var change in touched.Changes.Rows)
        {
            var row = table.Find(copy, change.Key);
            string item = $"{change}";
            if (IsAsBefore(change, row))
            {
                change.State = ChangeState.Done;
                job.Note(UndoEffect.Unchanged, item);
                continue;
            }

            string? conflict = later.WasWritten(change) || !mistake.IsAsLeft(change, row) ? WrittenLater : job.WhyKeep(item);
            change.State = conflict is null ? ChangeState.Pending : ChangeState.Blocked;
            if (conflict is not null) job.Note(UndoEffect.Conflict, item, conflict);
        }
    }

    private string? ObstacleOf(TableMistake touched)
    {
        var table = touched.Table;
        var current = copy.Find(table.Name);
        if ((touched.Obstacle ?? TableComparison.ObstacleOf(table, current)) is { } obstacle) return obstacle;
        if (later.WasDropped(touched.Changes) || (current is null && !touched.IsDropped))
            return "it was dropped, renamed or altered after the mistake";
        if (table.KeyKind == KeyKind.Rowid && history.WasRenumbered(table)) return TableComparison.Renumbered;
        return TableComparison.VirtualFollowerOf(table, current is null ? past : copy);
    }

    /// <summary>Its rows are not written, but a row of a named table needs to know whether its parent is back.</summary>
    private void LeaveAlone(TableMistake touched)
    {
        var table = touched.Table;
        touched.Changes.Classify(touched.Changes.Rows, past, copy);
        var left = touched.Changes.Rows.FindAll(change => change.State == ChangeState.Blocked);
        var now = new TableComparison(table, past, copy);
        bool isBack = left.Count == 0 && !now.IsMissing && (touched.Obstacle is null || now.AreEqual());
        if (isBack) return;
        int removed = left.Count(change => !change.IsInLater);
        string deed = touched.IsDropped ? "dropped"
            : left.Count == 0 ? "changed"
            : $"removed {removed} and written {left.Count - removed} rows of";
        job.Listing.Say($"the span has also {deed} the {table}, perhaps by a cascade or a trigger. That stays unless --table names it");
    }

    private bool IsAsBefore(RowChange change, Row? row) =>
        SqlValues.Comparer.Equals(change.Table.Past.Find(past, change.Key)?.Values, row?.Values);
}
