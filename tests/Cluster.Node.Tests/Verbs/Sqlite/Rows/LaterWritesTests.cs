using Cluster.Node.Verbs.Sqlite.Rows;
using Cluster.Sqlite.Formats;
using Cluster.Storage.Sqlite;
using Cluster.TestSupport;
using Xunit;
using Folder = Cluster.Scenarios.Harness.Folder;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

public sealed class LaterWritesTests : IDisposable
{
    private const int PageBytes = 4096, Keys = 120;

    private static readonly string[] Tables =
    [
        "(k INTEGER PRIMARY KEY, v)", "(k TEXT PRIMARY KEY COLLATE NOCASE, v)",
        "(v, k REAL, z DEFAULT -70000, PRIMARY KEY(z, k)) WITHOUT ROWID", "(k TEXT PRIMARY KEY, v) WITHOUT ROWID",
    ];

    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_pages_of_the_syncs_show_exactly_the_rows_that_were_written_and_deleted()
    {
        for (int seed = 0; seed < Loops.Of(30); seed++) Check(seed, seed % 5 == 4 ? "UTF-16le" : "UTF-8");
    }

    /// <summary>Few values of each size, so that rows return to earlier values and large ones are overwritten in place.</summary>
    private static string NextWrite(Random random)
    {
        int table = random.Next(Tables.Length);
        int number = random.Next(Keys);
        string key = KeyOf(table, $"{number}");
        string value = $"printf('%*s', {SizeOf($"{number}")}, '{random.Next(2)}')";
        return random.Next(60) switch
        {
            < 2 => $"DELETE FROM t{table}",
            2 => "VACUUM",
            < 10 => $"DELETE FROM t{table} WHERE k IN (SELECT k FROM t{table} WHERE k >= {key} ORDER BY k LIMIT 9)",
            < 30 => $"INSERT OR IGNORE INTO t{table}(k, v) VALUES({key}, {value})",
            < 35 => $"REPLACE INTO t{table}(k, v) VALUES({key}, {value})",
            _ => $"UPDATE t{table} SET v = {value} WHERE k = {key}",
        };
    }

    private static string SizeOf(string number) => $"iif({number} % 5 = 0, 5000, 150)";

    private static string KeyOf(int table, string number) => table switch
    {
        1 => $"'Key' || {number}",
        2 => $"({number} - 50) / 2.0",
        3 => $"printf('%*d', iif({number} % 7 = 0, 1500, 3), {number})",
        _ => $"{number} - 50",
    };

    /// <summary>Only the pages that differ, which are fewer than SQLite writes.</summary>
    private static MemoryStream SyncOf(byte[] old, byte[] content)
    {
        var sync = new MemoryStream();
        uint pages = (uint)(content.Length / PageBytes);
        var header = new LtxHeader { PageSize = PageBytes, Commit = pages, MinTxId = new(2), MaxTxId = new(2) };
        using var encoder = new LtxEncoder(sync, header);
        for (int at = 0; at < content.Length; at += PageBytes)
        {
            var page = content.AsSpan(at, PageBytes);
            if (at >= old.Length || !page.SequenceEqual(old.AsSpan(at, PageBytes))) encoder.WritePage((uint)(at / PageBytes + 1), page);
        }

        encoder.Finish();
        return sync;
    }

    private static byte[] ContentOf(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        return content;
    }

    private void Check(int seed, string encoding)
    {
        var random = new Random(seed);
        string path = Path.Combine(_folder.Path, $"{seed}.db");
        using var source = new LocalDatabase(path);
        source.Run($"PRAGMA encoding = '{encoding}'");
        List<TableChanges> watched = [];
        foreach (var (number, definition) in Tables.Index())
        {
            source.Run($"CREATE TABLE t{number}{definition}");
            source.Run($"WITH n(i) AS (VALUES(0) UNION ALL SELECT i + 1 FROM n WHERE i < {Keys}) "
                + $"INSERT INTO t{number}(k, v) SELECT {KeyOf(number, "i")}, printf('%*s', {SizeOf("i")}, '0') FROM n");
            source.ForgetTables();
            var changes = new TableChanges(source.Find($"t{number}")!);
            var all = changes.Past.ReadRows(source).ToList();
            watched.Add(changes);
            source.Run($"DELETE FROM t{number} WHERE k IN (SELECT k FROM t{number} ORDER BY k LIMIT 40 OFFSET 30)");
            foreach (var row in all) changes.Add(row, changes.Past.Find(source, row.Key));
        }

        byte[] content = ContentOf(path);
        File.WriteAllBytes($"{path}.start", content);
        using var replayed = ReplayedDatabase.CopyOf($"{path}.start", $"{path}.replayed");
        var later = new LaterWrites(watched, replayed.State);
        replayed.Watcher = later;
        var rows = watched.SelectMany(table => table.Rows).ToDictionary(change => change, Read);
        HashSet<RowChange> written = [], deleted = [.. rows.Keys.Where(change => rows[change] is null)];
        for (int i = 0; i < 20; i++)
        {
            List<string> writes = [.. Enumerable.Range(0, 1 + random.Next(4)).Select(_ => NextWrite(random))];
            writes.ForEach(source.Run);
            string sql = string.Join("; ", writes);
            byte[] next = ContentOf(path);
            replayed.Apply(new(new(0, 2, 2, 1, default), SyncOf(content, next), Steps: []), first: 0, count: 1);
            content = next;
            foreach (var change in watched.SelectMany(table => table.Rows))
            {
                var row = Read(change);
                if (SqlValues.Comparer.Equals(row, rows[change])) continue;
                rows[change] = row;
                written.Add(change);
                if (row is null) deleted.Add(change);
            }

            bool isRight = written.SetEquals(rows.Keys.Where(later.WasWritten)) && deleted.SetEquals(rows.Keys.Where(row => row.IsLost));
            Assert.True(isRight, $"seed {seed}, after {sql}");
        }

        object?[]? Read(RowChange change) => change.Table.Past.Find(source, change.Key) is { } row ? [row.Rowid, .. row.Values] : null;
    }
}
