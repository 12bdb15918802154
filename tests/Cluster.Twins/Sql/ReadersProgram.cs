using System.Data.Common;
using Cluster.Sqlite.Client;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Cluster.Twins.Sql;

/// <summary>Deposits that are computed from the row of an open reader, while a second instance deposits too.</summary>
internal static class ReadersProgram
{
    private const int Rounds = 6;
    private const string Schema = "CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance); INSERT INTO accounts VALUES(1, 100), (2, 100)";

    public static Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        string path = $"Data Source={run.PathOf("db")};Pooling=false";
        using SqliteConnection file = new(path), otherFile = new(path);
        using var cluster = new ClusterSqliteConnection($"{run.Servers.Sql(run.Name, run.Seed)};Create=true");
        using var otherCluster = new ClusterSqliteConnection($"{run.Servers.Sql(run.Name, run.Seed + 1)};Local Reads=false");
        file.Open();
        cluster.Open();
        file.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;" + Schema);
        cluster.Execute(Schema);
        for (int round = 1; round <= Rounds; round++)
        {
            // The provider treats a query differently once it has had a command under its reader.
            string query = $"SELECT balance FROM accounts ORDER BY id -- {random.Next(3)}";
            bool isOvertaken = round == Rounds || random.OneIn(2);
            string expected = Deposit(file, query, isOvertaken ? otherFile : null);
            string actual = Deposit(cluster, query, isOvertaken ? otherCluster : null);
            if (!run.Compare($"deposit {round} under {query}{(isOvertaken ? ", after another's" : "")}", expected, actual)) break;
        }

        return Task.CompletedTask;
    }

    private static string Deposit(DbConnection db, string query, DbConnection? other)
    {
        string outcome = "accepted";
        using (var rows = db.ExecuteReader(query))
        {
            rows.Read();
            other?.Execute("UPDATE accounts SET balance = balance + 10 WHERE id = 1");
            try
            {
                // A file repeats a refused write until its timeout.
                int? seconds = db is SqliteConnection ? 1 : null;
                db.Execute("UPDATE accounts SET balance = @sum WHERE id = 1", new { sum = rows.GetInt64(0) + 1 }, commandTimeout: seconds);
            }
            catch (SqliteException error)
            {
                outcome = $"error {error.SqliteErrorCode}";
            }
        }

        return $"{outcome}, balance {db.ExecuteScalar<long>("SELECT balance FROM accounts WHERE id = 1")}";
    }
}
