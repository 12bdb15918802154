using System.Data;
using Cluster.Feed;
using Cluster.Sqlite.Client;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Cluster.Twins.Feeds;

/// <summary>Random SQL and migrations. The feeds of all tables and of two are replayed into empty files, which must end up equal.</summary>
internal static class RowFeedProgram
{
    private const int Rounds = 8, StepsPerRound = 50;

    /// <summary>A rename causes a copy, which would hide the wrong changes of its round.</summary>
    private const int RoundsPerRename = 4;

    public static async Task RunAsync(Run run)
    {
        var sql = new RandomSql(new Random(run.Seed));
        string[] some = RandomSql.Tables[..2];
        int files = 0;
        using var db = new ClusterSqliteConnection($"{run.Servers.Sql(run.Name, run.Seed)};Create=true");
        db.Open();
        foreach (string statement in sql.Schema) db.Execute(statement);
        using RowMirror whole = new(NewPath, hasTriggers: true), part = new(NewPath, hasTriggers: false);
        await using var ofWhole = new Consumer(run, "all", FeedSource.Sqlite(run.Name), whole.Apply);
        await using var ofPart = new Consumer(run, "some", FeedSource.Sqlite(run.Name, some), part.Apply);
        await ofPart.CatchUpAsync();
        await ofWhole.CatchUpAsync();
        run.Compare("the first copies", "start start", TakeCopies());
        for (int round = 1; round <= Rounds; round++)
        {
            bool mayRename = round % RoundsPerRename == 0;
            var steps = Enumerable.Range(0, StepsPerRound).Select(_ => sql.Next()).Where(step => mayRename || !Has(step, "RENAME TO"));
            string[] statements = [.. steps.SelectMany(step => step), "COMMIT", "ROLLBACK"];
            string outcomes = string.Join('\n', Array.ConvertAll(statements, statement => $"{statement}; {Attempt(db, statement)}"));
            await ofWhole.CatchUpAsync();
            await ofPart.CatchUpAsync();
            if (!Compare($"round {round}, all tables", whole, null, outcomes)) return;
            if (!Compare($"round {round}, two", part, some, outcomes)) return;

            // SELECT * may copy rows that are older than a column.
            string copies = TakeCopies(Has(statements, "RENAME TO") ? "schema" : "", Has(statements, "SELECT *") ? "unlisted" : "");
            run.Compare($"round {round}, needless copies", "", copies);
        }

        string TakeCopies(params string[] allowed)
        {
            string reasons = string.Join(' ', ofWhole.Copies.Concat(ofPart.Copies).Where(reason => !allowed.Contains(reason)));
            ofWhole.Copies.Clear();
            ofPart.Copies.Clear();
            return reasons;
        }

        string NewPath() => run.PathOf($"mirror-{files++}");

        bool Compare(string text, RowMirror mirror, string[]? only, string outcomes)
        {
            var (expected, actual) = (RowMirror.Dump(db, only), RowMirror.Dump(mirror.File, only));
            return run.Compare(text, expected, actual, detail: expected == actual ? null : $"{outcomes}\n{expected}\nagainst\n{actual}");
        }
    }

    private static bool Has(string[] statements, string words) =>
        Array.Exists(statements, statement => statement.Contains(words, StringComparison.Ordinal));

    private static string Attempt(ClusterSqliteConnection db, string statement)
    {
        try
        {
            db.Execute(statement, commandType: CommandType.Text);
            return "";
        }
        catch (SqliteException error)
        {
            return $"-- {error.Message}";
        }
    }
}
