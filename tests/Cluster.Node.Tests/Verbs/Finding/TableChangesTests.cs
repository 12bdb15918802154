using Cluster.Node.Verbs.Finding;
using Cluster.Sqlite.Formats;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Finding;

/// <summary>SQLite itself says how many rows each statement has changed.</summary>
public sealed class TableChangesTests : IDisposable
{
    private const int PageSize = 512;

    private readonly TemporaryFolder _folder = new();
    private readonly SqliteConnection _database;
    private readonly DatabasePages _pages;
    private readonly TableChanges _changes;
    private byte[] _file = [];

    public TableChangesTests()
    {
        _database = new SqliteConnection($"Data Source={Path.Combine(_folder.Path, "live.db")};Pooling=false");
        _database.Open();
        _pages = new DatabasePages(Path.Combine(_folder.Path, "copy.db"));
        _changes = new TableChanges(_pages, static _ => true);
    }

    public void Dispose()
    {
        _pages.Dispose();
        _database.Dispose();
        _folder.Dispose();
    }

    [Theory, InlineData(1, "none"), InlineData(2, "full")]
    public void The_counts_of_random_statements_are_those_of_SQLite(int seed, string vacuum)
    {
        var random = new Random(seed);
        Run($"PRAGMA auto_vacuum={vacuum}; CREATE TABLE a(id INTEGER PRIMARY KEY, n, v); CREATE INDEX by_n ON a(n);"
            + "CREATE TABLE b(id INTEGER PRIMARY KEY, n, v) WITHOUT ROWID");
        for (int round = 0; round < Math.Max(100, Loops.Of(3000)); round++)
        {
            string table = random.Next(2) == 0 ? "a" : "b";
            int first = random.Next(600), last = first + random.Next(2) * random.Next(200), length = random.Next(2) * random.Next(1500);
            string where = $"WHERE id BETWEEN {first} AND {last} AND id % {random.Next(1, 4)} = 0";
            var (sql, what) = random.Next(12) switch
            {
                0 => ($"DELETE FROM {table}", "deleted"),
                < 4 => ($"DELETE FROM {table} {where}", "deleted"),
                < 6 => ($"UPDATE a SET v = substr(v, 1, length(v) - 5) || {10_000 + round} {where}", "updated"),
                _ => ($"WITH RECURSIVE ids(id) AS (SELECT {first} UNION ALL SELECT id + 1 FROM ids WHERE id < {last}) "
                    + $"INSERT OR IGNORE INTO {table} SELECT id, id % 7, printf('%.*c', {length + 5}, 'x') FROM ids", "inserted"),
            };
            var (rows, text) = Run(sql);
            Assert.Equal(rows == 0 ? "" : $"{(what == "updated" ? "a" : table)}: {Wording.Count(rows, "row")} {what}", text);
            if (round % 50 == 49) Assert.Equal("", Run("VACUUM").Text);
        }
    }

    [Fact]
    public void Changes_of_the_schema_are_named()
    {
        Assert.Equal("table t created, with 2 rows", Run("CREATE TABLE t(n); INSERT INTO t VALUES (1), (2)").Text);
        Assert.Equal("table t altered", Run("ALTER TABLE t ADD COLUMN m").Text);
        Assert.Equal("table t renamed to 'my rows'", Run("ALTER TABLE t RENAME TO \"my rows\"").Text);
        Assert.Equal(
            "table 'my rows' dropped, with 2 rows; table u created, with 0 rows", Run("DROP TABLE \"my rows\"; CREATE TABLE u(n)").Text);
    }

    private (int Rows, string Text) Run(string sql)
    {
        using var command = _database.CreateCommand();
        command.CommandText = $"PRAGMA page_size={PageSize}; PRAGMA synchronous=off; PRAGMA secure_delete=off; {sql}; SELECT changes()";
        int rows = 0;
        using (var reader = command.ExecuteReader())
        {
            do rows = reader.Read() ? reader.GetInt32(0) : rows;
            while (reader.NextResult());
        }

        _pages.Apply(WrittenPages());
        return (rows, string.Join("; ", _changes.Compare().Select(change => change.Text)));
    }

    private MemoryStream WrittenPages()
    {
        byte[] before = _file;
        using var live = new FileStream(_database.DataSource, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        _file = new byte[live.Length];
        live.ReadExactly(_file);
        var ltx = new MemoryStream();
        var header = new LtxHeader
        {
            PageSize = PageSize, Commit = (uint)(_file.Length / PageSize), MinTxId = new(2), MaxTxId = new(2),
            Timestamp = DateTimeOffset.UnixEpoch,
        };
        using (var encoder = new LtxEncoder(ltx, header))
        {
            for (int at = 0; at < _file.Length; at += PageSize)
            {
                var page = _file.AsSpan(at, PageSize);
                bool isSame = at < before.Length && page.SequenceEqual(before.AsSpan(at, PageSize));
                if (!isSame) encoder.WritePage((uint)(at / PageSize + 1), page);
            }

            encoder.Finish();
        }

        ltx.Position = 0;
        return ltx;
    }
}
