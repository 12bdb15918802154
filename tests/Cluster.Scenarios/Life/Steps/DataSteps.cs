using System.Text;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>An administrator brings in and changes data beside the applications. Most of it stays for later steps to carry.</summary>
internal static class DataSteps
{
    private const int Rows = 2_000;

    private static readonly string Filler = new('x', 500);
    private static readonly string Http = $"https://NODE:{Administrator.HttpPort}";

    public static async Task SqlAsync(World world, Step step)
    {
        string name = $"files-{world.Random.Next()}", file = In(world, $"{name}.db");
        int bytes = world.Random.Next(4_000, 8_000);
        Shell.Run("sqlite3", file, $"CREATE TABLE files AS SELECT value, randomblob({bytes}) content FROM generate_series(1, {Rows})");
        await world.Fleet.RunRemotelyAsync("sqlite", "create", $"{Http}/scratch");
        await world.Fleet.RunRemotelyAsync("sqlite", "import", "--replace", file, $"{Http}/{name}");
        await Poll.UntilAsync("the scratch database is gone", async () =>
        {
            // An attempt that a fault interrupts may delete it and still fail.
            var deleted = await world.Fleet.TryRemotelyAsync("sqlite", "delete", $"{Http}/scratch");
            return deleted.Code == 0 || deleted.Text.Contains("has no database", StringComparison.Ordinal) ? null : deleted.Text;
        });
        await ExpectAsync(world, "rows of an imported database", Rows, async () =>
        {
            string copy = In(world, $"{Guid.NewGuid():N}.db");
            await world.Fleet.RunRemotelyAsync("sqlite", "export", $"{Http}/{name}", copy);
            string query = $"ATTACH '{copy}' AS copy; SELECT count(*) FROM (SELECT * FROM main.files INTERSECT SELECT * FROM copy.files)";
            return (await world.Site.Laptop.RunAsync(["sqlite3", file, query])).Text;
        });
    }

    public static async Task DocumentsAsync(World world, Step step)
    {
        string bucket = $"{Http}/catalog-{world.Random.Next()}", file = In(world, "catalog.json");
        string[] items = ["--collection", "items"];
        await File.WriteAllLinesAsync(
            file, Enumerable.Range(1, Rows).Select(id => $$"""{"_id": {{id}}, "group": {{id % 4}}, "text": "{{Filler}}"}"""));
        await world.Fleet.RunRemotelyAsync(["bucket", "index", bucket, "group", .. items]);
        await Poll.UntilAsync("the documents are imported", async () =>
        {
            await world.Fleet.RunRemotelyAsync(["bucket", "delete", bucket, "{}", .. items]);
            var imported = await world.Fleet.TryRemotelyAsync(["bucket", "import", bucket, file, .. items]);
            return imported.Code == 0 ? null : imported.Text;
        });
        await world.Fleet.RunRemotelyAsync(["bucket", "update", bucket, """{"group": 1}""", """{"$set": {"group": 0}}""", .. items]);
        await world.Fleet.RunRemotelyAsync("bucket", "set-expiry", $"{Http}/sessions", "until", "--seconds", "60");
        await world.Fleet.RunRemotelyAsync("bucket", "index", bucket, "group", "--collection", "drafts");
        await world.Fleet.RunRemotelyAsync("bucket", "drop-collection", bucket, "--collection", "drafts");
        await world.Fleet.RunRemotelyAsync("bucket", "vacuum", bucket);
        await ExpectAsync(world, "imported documents that match", Rows / 2, async () =>
        {
            var count = await world.Fleet.RunRemotelyAsync(["bucket", "count", bucket, """{"group": 0}""", .. items]);
            return $"{JsonElement.Parse(count.Output).GetProperty("count")}";
        });
    }

    /// <summary>Imports an append-only file of Redis into a database that no application uses.</summary>
    public static async Task KeysAsync(World world, Step step)
    {
        string file = In(world, "appendonly.aof");
        var commands = Enumerable.Range(0, Rows).Select(number => (string[])["SET", $"imported:{number}", Filler]);
        var text = new StringBuilder();
        foreach (string[] command in commands.Prepend(["SELECT", "0"]))
            text.Append($"*{command.Length}\r\n").AppendJoin("", command.Select(word => $"${word.Length}\r\n{word}\r\n"));
        await File.WriteAllTextAsync(file, text.ToString());
        await world.Fleet.RunRemotelyAsync("import", file, "--into", $"tls://NODE:{Administrator.RespPort}", "--db", "0:1", "--flush");
        await ExpectAsync(world, "imported keys", Rows, () => CountKeysAsync(world));
    }

    /// <summary>Migrates the tables of Akka.Persistence.Sql as a rehearsal, which compares both sides, and drops the result.</summary>
    public static async Task JournalAsync(World world, Step step)
    {
        string name = $"rehearsal-{world.Random.Next()}", file = In(world, $"{name}.db");
        Shell.Run("sqlite3", file, JournalOf(Rows));
        await world.Fleet.RunRemotelyAsync("journal", "migrate", name, "--sqlite", file, "--snapshot-table", "none");
        await Poll.UntilAsync("the journal is dropped", async () =>
        {
            var dropped = await world.Fleet.TryRemotelyAsync("journal", "drop", name, "--yes");
            var listed = await world.Fleet.RunRemotelyAsync("journal", "list");
            return listed.Output.Contains(name, StringComparison.Ordinal) ? dropped.Text : null;
        });
    }

    /// <summary>The statements that make such a table.</summary>
    public static string JournalOf(int rows) => $"""
        CREATE TABLE journal
          (ordering INTEGER PRIMARY KEY, deleted, persistence_id, sequence_number, created, tags, message, identifier, manifest);
        INSERT INTO journal
          SELECT value, 0, 'cart-' || (value % 10), (value + 9) / 10, 639000000000000000 + value, '', randomblob(100), 1, ''
          FROM generate_series(1, {rows});
        """;

    public static async Task SlotsAsync(World world, Step step)
    {
        await world.Fleet.RunAsync("slot", "create", "audit", "--kind", "consumer");
        await world.Fleet.RunAsync("slot", "limits", "--max-bytes", $"{world.Random.Next(1, 16) * (1L << 30)}");
        var shard = (await world.Fleet.TopologyAsync()).Shards.First(row => row.FirstSlot is not null);
        await world.Fleet.RunAsync("slot", "advance", "audit", $"{shard.CommitLsn}", "--shard", $"{shard.Shard}");
        await world.Fleet.RunAsync("slot", "drop", "audit");
    }

    private static string In(World world, string file) => Path.Combine(world.Site.Laptop.Home, file);

    private static async Task<string> CountKeysAsync(World world)
    {
        string size = "";
        await Poll.UntilAsync("the imported keys are counted", async () =>
        {
            using var client = await world.Administrator.ConnectAsync(world.Fleet.Any());
            await client.SendAsync([["SELECT", "1"], ["DBSIZE"]]);
            var replies = await client.ReceiveAsync(2);
            size = replies[1].Text;
            return replies.Where(reply => reply.Kind == ReplyKind.Error).Select(reply => reply.Text).FirstOrDefault();
        }, Poll.Seldom);
        return size;
    }

    private static Task ExpectAsync(World world, string what, int expected, Func<Task<string>> count)
    {
        world.ImportChecks.Enqueue(CheckAsync);
        return CheckAsync();

        async Task CheckAsync()
        {
            string found = await count();
            if (found != $"{expected}") world.Report.Found("data", $"there must be {expected} {what}, and there are: {found}");
        }
    }
}
