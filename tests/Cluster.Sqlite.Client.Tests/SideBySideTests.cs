using System.Data;
using System.Data.Common;
using Microsoft.Data.Sqlite;
using static Cluster.Sqlite.Client.Tests.SideBySide;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>The same calls on Microsoft.Data.Sqlite and on the cluster give the same values, or the same kind of error.</summary>
[Collection(nameof(TestNode))]
public sealed class SideBySideTests(TestNode node) : IDisposable
{
    private static readonly Func<DbDataReader, object?>[] Getters =
    [
        r => r.GetFieldValue<object>(0), // SQLite changes the type of a blob that has been read as text.
        r => r["V"], r => r["w"], r => r[1], r => r.GetFieldType(0), r => r.GetDataTypeName(0), r => r.IsDBNull(0), r => r.GetBoolean(0),
        r => r.GetByte(0), r => r.GetChar(0), r => r.GetInt16(0), r => r.GetInt32(0), r => r.GetInt64(0), r => r.GetFloat(0),
        r => r.GetDouble(0), r => r.GetDecimal(0), r => r.GetString(0), r => r.GetGuid(0), r => r.GetDateTime(0).Ticks,
        r => r.GetFieldValue<DateTimeOffset>(0), r => r.GetFieldValue<TimeSpan>(0), r => r.GetFieldValue<ulong>(0),
        r => r.GetFieldValue<int?>(0), r => r.GetFieldValue<byte[]>(0), r => r.GetBytes(0, 0, null, 0, 0),
        r => r.GetBytes(0, 1, new byte[3], 1, 2), r => r.GetChars(0, 0, new char[3], 0, 3), r => r.GetTextReader(0).ReadToEnd(),
    ];

    private readonly SqliteConnection _file = new("Data Source=:memory:");
    private readonly ClusterSqliteConnection _cluster = TestNode.Open(node.NewDatabase() + ";Local Reads=false");

    [Fact]
    public void Parameters_are_stored_alike()
    {
        Action<SqliteParameter>[] changes =
            [_ => { }, p => p.Size = 2, p => p.SqliteType = SqliteType.Real, p => p.SqliteType = SqliteType.Blob];
        foreach (var change in changes) Assert.All(Values, value => Alike(db => Select(db, value, change, reader => reader[0])));
    }

    [Fact]
    public void Every_getter_converts_alike() => Assert.All(Values, value =>
        Alike(db => Select(db, value, _ => { }, reader => string.Join('|', Getters.Select(get => Outcome(() => get(reader)))))));

    [Fact]
    public void Commands_give_the_same_results_counts_and_errors()
    {
        string[] commands =
        [
            "", " ; -- nothing", "\uFEFFCREATE TABLE t(id INTEGER PRIMARY KEY, [a;b] VARCHAR(9) UNIQUE, n NUMERIC);\r\nCREATE TABLE log(v)",
            "CREATE TABLE child(id REFERENCES t)", "SELECT * FROM t",
            "create trigger g after insert on t begin insert into log values(case when 1 then ';' end); select 1; end; select 2",
            "INSERT INTO t VALUES(1, 'it''s; @no', 1.5), (2, @a, NULL); /* ; $no */ SELECT * FROM t; DELETE FROM log; SELECT :b, $é",
            "SELECT last_insert_rowid(), changes()", "UPDATE t SET n = $b RETURNING `a;b`", "SELECT 1 + 1 -- two", "SELECT @missing",
            "SELECT ?", "INSERT INTO log VALUES(1); INSERT INTO t(id) VALUES(1); INSERT INTO log VALUES(2)", "SELECT * FROM log",
            "WITH c AS (SELECT 9) REPLACE INTO t(id) SELECT * FROM c", "SELEC 1", "SELECT 'open", "SELECT * FROM nowhere", "COMMIT",
            "INSERT INTO child VALUES(77)", "PRAGMA foreign_keys = off", "INSERT INTO child VALUES(77)", "DELETE FROM t WHERE 0",
            "CREATE TEMP TABLE scratch AS SELECT 5", "SELECT * FROM scratch", "BEGIN", "DELETE FROM t", "DELETE FROM t; ROLLBACK",
            "SAVEPOINT s; DELETE FROM t WHERE id = 1", "DELETE FROM t WHERE 0; RELEASE s", "SELECT * FROM t", "PRAGMA table_info(t)",
        ];
        Assert.All(commands, sql => Alike(db => Describe(db, sql)));
    }

    [Fact]
    public void Transactions_and_savepoints_behave_alike() => Alike(db =>
    {
        db.Execute("CREATE TABLE t(v UNIQUE, parent REFERENCES t(v) DEFERRABLE INITIALLY DEFERRED)");
        var work = db.BeginTransaction();
        Action Add(int v, string or = "ABORT") => () => db.Execute($"INSERT OR {or} INTO t VALUES(@v, 9)", new { v }, work);
        Action begin = () => work = db.BeginTransaction(), commit = () => work.Commit(), rollback = () => work.Rollback();
        Action[] steps =
        [
            Add(1), Add(1), begin, () => work.Save("a\"; b"), Add(2), () => work.Rollback("a\"; b"), () => work.Release("a\"; b"),
            () => work.Release("none"), commit, Add(9), commit, commit, rollback, Add(3),
            begin, Add(4), Add(4, "ROLLBACK"), Add(5), commit, rollback,
            begin, () => work.Save("a"), () => work.Release("a"), () => work.Release("a"), () => work.Rollback("a"),
            () => work.Save("a"), Add(7), () => db.Execute("ROLLBACK TO a; RELEASE a", transaction: work), () => work.Release("a"),
            () => work.Save("b"), Add(8), () => work.Release("b"), commit,
            begin, Add(6), () => work.Dispose(), () => db.BeginTransaction(IsolationLevel.Snapshot),
        ];
        string outcomes = string.Join('|', steps.Select(step => Outcome(() => Record.Exception(step) is { } error ? throw error : "ok")));
        return outcomes + Describe(db, "SELECT * FROM t");
    });

    [Fact]
    public async Task Dapper_maps_lists_and_several_results()
    {
        await _cluster.ExecuteAsync("CREATE TABLE people(Id INTEGER PRIMARY KEY, Name TEXT)");
        _cluster.Close();
        Person[] people = [new(1, "Ada"), new(2, null), new(3, "Bo")];
        Assert.Equal(3, await _cluster.ExecuteAsync("INSERT INTO people VALUES(@Id, @Name)", people));
        Assert.Equal(people[..2], _cluster.Query<Person>("SELECT * FROM people WHERE Id IN @ids", new { ids = (int[])[1, 2] }));
        using (var grid = await _cluster.QueryMultipleAsync("SELECT count(*) FROM people; SELECT * FROM people"))
        {
            Assert.Equal(3, await grid.ReadSingleAsync<int>());
            Assert.Equal(people, await grid.ReadAsync<Person>());
        }

        using var table = new DataTable();
        table.Load(_cluster.ExecuteReader("SELECT * FROM people"));
        Assert.Equal([3L, "Bo"], table.Rows[2].ItemArray);
        Assert.Equal(ConnectionState.Closed, _cluster.State);
    }

    [Fact]
    public void A_DataTable_keeps_the_values_of_a_column_with_several_types()
    {
        using var table = new DataTable();
        table.Load(_cluster.ExecuteReader("VALUES(10, 1, 0.5), (10.75, 'a', 9007199254740993)"));
        Assert.Equal([10.0, 1L, 0.5], table.Rows[0].ItemArray);
        Assert.Equal([10.75, "a", 9007199254740993], table.Rows[1].ItemArray);
    }

    [Fact]
    public void An_empty_DataTable_and_the_schema_collections_are_the_same()
    {
        Alike(db => db.GetSchema().Rows.Count + " " + db.GetSchema("ReservedWords").Rows.Count);
        Alike(db =>
        {
            db.Execute("CREATE TABLE t(a NUMERIC, b BOOLEAN, c, d DATE, e INT); INSERT INTO t VALUES(1.5, 1, 'x', NULL, 2)");
            using var table = new DataTable();
            table.Load(db.ExecuteReader("SELECT *, a AS f, 1 FROM t WHERE 0"));
            return string.Join(' ', table.Columns.Cast<DataColumn>().Select(column => column.DataType.Name));
        });
    }

    [Fact]
    public void A_DataTable_is_refreshed_by_its_key_and_keeps_all_rows_of_a_join()
    {
        static int Load(DbConnection db, params string[] queries)
        {
            using var table = new DataTable();
            foreach (string sql in queries) table.Load(db.ExecuteReader(sql));
            return table.Rows.Count;
        }

        Alike(db => db.Execute("CREATE TABLE t(id INTEGER NOT NULL PRIMARY KEY); INSERT INTO t VALUES(1), (2)"));
        Alike(db => Load(db, "SELECT * FROM t", "SELECT * FROM t"));
        Assert.Equal(4, Load(_cluster, "SELECT t.* FROM t, t u"));
    }

    [Fact]
    public void A_scalar_computes_only_its_first_row() => Alike(db => db.ExecuteScalar("SELECT json(column1) FROM (VALUES('1'), ('{'))"));

    [Fact]
    public void Text_that_is_not_UTF8_keeps_its_bytes() => Alike(db =>
    {
        using var reader = (DbDataReader)db.ExecuteReader("SELECT x'8950' || x'ffd8' AS v");
        reader.Read();
        return string.Join('|', Getters.Select(get => Outcome(() => get(reader))));
    });

    [Fact]
    public void Tuning_pragmas_answer_alike() => Assert.All(
        "busy_timeout=5000 cache_size=-64000 temp_store=MEMORY synchronous=NORMAL wal_autocheckpoint=10 threads=2 page_size=4096".Split(),
        setting => Alike(db => Describe(db, $"PRAGMA {setting}; PRAGMA {setting.Split('=')[0]}")));

    [Fact]
    public void A_large_value_and_the_version_are_the_same()
    {
        Alike(db => db.ExecuteScalar("SELECT @v", new { v = new byte[2 << 20] }));
        Alike(db => db.ServerVersion);
    }

    public void Dispose()
    {
        _file.Dispose();
        _cluster.Dispose();
    }

    private static object Select(DbConnection db, object? value, Action<SqliteParameter> change, Func<DbDataReader, object> read)
    {
        using var command = db.CreateCommand();
        command.CommandText = "SELECT @v AS v";
        change(((SqliteParameterCollection)command.Parameters).AddWithValue("v", value));
        using var reader = command.ExecuteReader();
        Assert.True(reader.Read());
        return read(reader);
    }

    private static string Describe(DbConnection db, string sql)
    {
        using var command = db.CreateCommand();
        command.CommandText = sql;
        command.Parameters.AddRange((SqliteParameter[])[new("@a", "x"), new("b", 2), new("é", 3), new("unused", (object?)null)]);
        using var reader = command.ExecuteReader();
        var seen = new List<string>();
        do
        {
            var columns = Enumerable.Range(0, reader.FieldCount);
            seen.AddRange(columns.Select(i => $"{reader.GetName(i)} {reader.GetDataTypeName(i)} {reader.GetFieldType(i)}"));
            seen.Add($"{reader.HasRows} {Outcome(() => reader[0])}");
            while (reader.Read()) seen.AddRange(columns.Select(i => $"{Outcome(() => reader[i])} {reader.GetFieldType(i)}"));
        }
        while (reader.NextResult());
        return $"{string.Join('|', seen)} {reader.RecordsAffected}";
    }

    private void Alike(Func<DbConnection, object?> work)
    {
        _file.Open();
        Assert.Equal(Outcome(() => work(_file)), Outcome(() => work(_cluster)));
    }

    private sealed record Person(long Id, string? Name);
}
