using Cluster.Server.Sqlite;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Formats;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Sqlite;

public sealed class SyncStepsTests : IDisposable
{
    private const string State = "SELECT count(*) || ' ' || total(id) || ' ' || total(length(v)) || ' ' || total(unicode(hex(v))) FROM t";

    private readonly TemporaryFolder _folder = new();

    private string Copy => Path.Combine(_folder.Path, "copy.db");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(512, "NONE")]
    [InlineData(4096, "FULL")]
    [InlineData(65536, "FULL")]
    public void The_steps_of_divided_syncs_give_the_state_after_each_transaction(int pageSize, string autoVacuum)
    {
        var random = new Random(pageSize);
        string path = Path.Combine(_folder.Path, "app.db");
        using var writer = SqliteConnection.Open(path, TestDatabase.Patience, create: true);
        string[] pragmas = [$"page_size={pageSize}", $"auto_vacuum={autoVacuum}", "journal_mode=WAL", "synchronous=OFF", "cache_size=10"];
        foreach (string pragma in pragmas) writer.Execute($"PRAGMA {pragma}");
        writer.Execute("CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
        writer.Execute("INSERT INTO t VALUES(-1, x'00')");
        using var checksums = PageChecksums.Open(Path.Combine(_folder.Path, "sums"));
        using var capture = DatabaseCapture.Open(path, TestDatabase.Patience, checksums);
        List<string?> expected = [writer.Execute(State)], replayed = [];
        ulong syncs = 0;
        int steps = 0;
        for (int round = 0; round < Loops.Of(12); round++)
        {
            capture.Checkpoint(truncate: false, Replay);
            for (int i = random.Next(1, 16); i > 0; i--)
            {
                writer.Execute(NextWrite(random, expected.Count));
                expected.Add(writer.Execute(State));
            }

            capture.Capture(Replay);
        }

        Assert.Equal(expected, replayed);
        Assert.InRange(steps, expected.Count / 4, expected.Count);

        void Replay(DatabaseChange change)
        {
            foreach (var piece in change.Divide(EntrySteps.BytesMax, transactionsMax: 6))
            {
                var sync = new MemoryStream();
                piece.WriteLtx(sync, ++syncs, syncs, DateTimeOffset.UnixEpoch);
                byte[] stored = EntrySteps.Write(SyncSteps.Of(piece));
                Assert.InRange(stored.Length, 1, EntrySteps.BytesMax);
                var transactions = SyncSteps.Split(sync, EntrySteps.Read(stored));
                Assert.InRange(transactions.Count, 1, 6);
                steps += transactions.Count - 1;
                replayed.AddRange(transactions.Select(ltx => Apply(ltx, State)));
            }
        }
    }

    [Fact]
    public void The_golden_steps_apply()
    {
        File.Copy(Golden("start.db"), Copy);
        using var sync = File.OpenRead(Golden("sync.ltx"));
        var transactions = SyncSteps.Split(sync, EntrySteps.Read(File.ReadAllBytes(Golden("sync.steps"))));
        Assert.Equal(["a,b", "b", "b,c"], transactions.Select(ltx => Apply(ltx, "SELECT group_concat(v) FROM t")));
    }

    private static string Golden(string name) => Repository.Path("tests", "fixtures", "entry-steps-v1", name);

    /// <summary>Each one commits frames.</summary>
    private static string NextWrite(Random random, int id) => random.Next(12) switch
    {
        0 => "VACUUM",
        1 => $"CREATE TABLE other{id} AS SELECT * FROM t WHERE id % 3 = 0",
        2 => $"INSERT INTO t VALUES({id}, zeroblob({random.Next(2 * EntrySteps.BytesMax)}))",
        3 or 4 => $"INSERT OR REPLACE INTO t VALUES((SELECT id FROM t ORDER BY length(v) DESC LIMIT 1), 'short {id}')",
        _ => $"INSERT INTO t VALUES({id}, printf('%.*c', {random.Next(1, 3000)}, char({65 + random.Next(26)})))",
    };

    private string? Apply(Stream ltx, string query)
    {
        using (var decoder = new LtxDecoder(ltx))
        using (var file = File.OpenHandle(Copy, FileMode.OpenOrCreate, FileAccess.Write))
        {
            while (decoder.MoveNext()) RandomAccess.Write(file, decoder.Page, (decoder.PageNumber - 1L) * decoder.Header.PageSize);
            RandomAccess.SetLength(file, (long)decoder.Header.Commit * decoder.Header.PageSize);
        }

        using var reader = SqliteConnection.Open(Copy, TestDatabase.Patience);
        Assert.Equal("ok", reader.Execute("PRAGMA integrity_check"));
        return reader.Execute(query);
    }
}
