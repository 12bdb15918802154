using System.Data;
using Cluster.Feed;
using Cluster.Sqlite.Client;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Cluster.Twins.Feeds;

/// <summary>Random SQL and migrations. The feeds of all tables and of two are replayed into empty files, which must end up equal.</summary>
internal static class RowFeedProgram
{
    private const int Rounds = 6, StepsPerRound = 50;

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
        for (int round = 1; round <= Rounds; round++)
        {
            string[] statements = [.. Enumerable.Range(0, StepsPerRound).SelectMany(_ => sql.Next()), "COMMIT", "ROLLBACK"];
            string outcomes = string.Join('\n', Array.ConvertAll(statements, statement => $"{statement}; {Attempt(db, statement)}"));
            await ofWhole.CatchUpAsync();
            await ofPart.CatchUpAsync();
            if (!Compare($"round {round}, all tables", whole, null, outcomes)) return;
            if (!Compare($"round {round}, two", part, some, outcomes)) return;
        }

        run.Compare("the copies of all tables", "start", string.Join(' ', ofWhole.Copies));
        run.Compare("the copies of two, except after a rename", "start", string.Join(' ', ofPart.Copies.Where(why => why != "schema")));

        string NewPath() => run.PathOf($"mirror-{files++}");

        bool Compare(string text, RowMirror mirror, string[]? only, string outcomes)
        {
            var (expected, actual) = (RowMirror.Dump(db, only), RowMirror.Dump(mirror.File, only));
            return run.Compare(text, expected, actual, detail: expected == actual ? null : $"{outcomes}\n{expected}\nagainst\n{actual}");
        }
    }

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
