using System.Text.Json;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>
/// An administrator damages keys, rows, documents and events, and others are written afterwards. A careless restore must then be refused,
/// and the undo must bring back the damaged data and keep the later writes. Every write here may be repeated.
/// </summary>
internal sealed class UndoStep(World world, string name)
{
    private static readonly string Http = $"https://NODE:{Administrator.HttpPort}";

    private string[] Source =>
        ["--from", world.Site.Archive, "--identity", world.Fleet.ArchiveKey, "--into", $"tls://NODE:{Administrator.RespPort}"];

    private string[][] Kinds => [["--keys", $"{name}:*"], ["--sqlite", name], ["--bucket", name]];

    /// <summary>The journal's partition of the actor `cart`.</summary>
    private string Partition => $"journal:{name}:{{155}}";

    public static Task RunAsync(World world, Step step) => new UndoStep(world, $"mistake-{world.Random.Next()}").RunAsync();

    private static async Task<string> MomentAsync()
    {
        await Hold.ForAsync(RestoreStep.Skew);
        var moment = DateTime.UtcNow;
        await Hold.ForAsync(RestoreStep.Skew);
        return RestoreStep.TextOf(moment);
    }

    private async Task RunAsync()
    {
        await world.Fleet.RunRemotelyAsync("sqlite", "create", $"{Http}/{name}");
        await SqlAsync("CREATE TABLE IF NOT EXISTS items(id TEXT PRIMARY KEY, state TEXT)");
        await Task.WhenAll(((string[])["changed", "lost", "other"]).Select(id => PutAsync(id, "precious")));
        await PersistAsync(1, "lost");
        await PersistAsync(2, "kept");
        string since = await MomentAsync();
        await world.Fleet.OrderAsync("JOURNAL.DELETE", Partition, "cart", "1");
        await Task.WhenAll(PutAsync("changed", "wrong"), PutAsync("added", "wrong"), DeleteAsync("lost"));
        string until = await MomentAsync();
        await PutAsync("other", "later");
        await PersistAsync(3, "later");
        await Task.WhenAll(Kinds.Select(kind => RecoverAsync(kind, since, until)));
        await UndoAsync(["--journal", name, "--actor", "cart"], since, until);

        const string Expected = "changed=precious lost=precious other=later";
        foreach (var (kind, found) in Kinds.Zip([await ReadKeysAsync(), await ReadRowsAsync(), await ReadDocumentsAsync()]))
            if (found != Expected) world.Report.Found("restore", $"an undo with {kind[0]} has left {found}, and not {Expected}");
        if (await ReadEventsAsync() is not "lost kept later" and var events)
            world.Report.Found("restore", $"an undo with --journal has left the events '{events}'");
    }

    private async Task RecoverAsync(string[] kind, string since, string until)
    {
        await Poll.UntilAsync($"a restore with {kind[0]} has compared the data", async () =>
        {
            var careless = await world.Fleet.TryRemotelyAsync(["archive", "restore", .. Source, "--time", since, .. kind]);
            if (careless.Code == 0) world.Report.Found("restore", $"a restore over newer data was not refused: {careless.Text}");
            return careless.Code == 0 || careless.Text.Contains("2 different", StringComparison.Ordinal) ? null : careless.Text;
        }, Poll.ByProcess);
        await UndoAsync(kind, since, until);
    }

    private Task<Printed> UndoAsync(string[] kind, string since, string until) =>
        world.Fleet.RunRemotelyAsync(["archive", "undo", .. Source, "--since", since, "--until", until, .. kind]);

    private Task<Reply> PersistAsync(int number, string text) =>
        world.Fleet.OrderAsync("JOURNAL.APPEND", Partition, "0", "cart", "1", $"{number}", "0", $"<<{text}>>");

    private async Task<string> ReadEventsAsync()
    {
        var page = await world.Fleet.OrderAsync("JOURNAL.READ", Partition, "ecart", "0", "9");
        string entries = page.Items is { } items ? string.Concat(items.Select(item => item.Text)) : page.Text;
        return string.Join(' ', Regex.Matches(entries, "<<([a-z]+)>>").Select(match => match.Groups[1].Value));
    }

    private async Task PutAsync(string id, string state)
    {
        await world.Fleet.OrderAsync("SET", $"{name}:{id}", state);
        await SqlAsync($"INSERT INTO items VALUES('{id}', '{state}') ON CONFLICT DO UPDATE SET state = excluded.state");
        await PostAsync($"/api/buckets/{name}/replace", new { collection = "items", id, document = new { state }, upsert = true });
    }

    private async Task DeleteAsync(string id)
    {
        await world.Fleet.OrderAsync("DEL", $"{name}:{id}");
        await SqlAsync($"DELETE FROM items WHERE id = '{id}'");
        await PostAsync($"/api/buckets/{name}/delete", new { collection = "items", filter = new { _id = id } });
    }

    private async Task<string> ReadKeysAsync()
    {
        List<string> found = [];
        foreach (string id in (string[])["added", "changed", "lost", "other"])
            if (await world.Fleet.OrderAsync("GET", $"{name}:{id}") is { Kind: ReplyKind.Bulk } value) found.Add($"{id}={value.Text}");
        return string.Join(' ', found);
    }

    private async Task<string> ReadRowsAsync()
    {
        var result = await SqlAsync("SELECT id || '=' || state FROM items ORDER BY id");
        return string.Join(' ', result.GetProperty("rows").EnumerateArray().Select(row => row[0].GetProperty("value")));
    }

    private async Task<string> ReadDocumentsAsync()
    {
        string lines = await PostAsync($"/api/buckets/{name}/find", new { collection = "items" });
        var documents = lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line));
        var found = documents.Select(document => $"{document.GetProperty("_id")}={document.GetProperty("state")}");
        return string.Join(' ', found.Order(StringComparer.Ordinal));
    }

    private async Task<JsonElement> SqlAsync(string sql)
    {
        object[] requests = [new { type = "execute", stmt = new { sql } }, new { type = "close" }];
        JsonElement first = default;
        await Poll.UntilAsync($"'{sql}' succeeds", async () =>
        {
            first = JsonElement.Parse(await PostAsync($"/api/sqlite/{name}/v3/pipeline", new { requests })).GetProperty("results")[0];
            return first.TryGetProperty("error", out var error) ? $"{error}" : null;
        }, Poll.Seldom);
        return first.GetProperty("response").GetProperty("result");
    }

    private Task<string> PostAsync(string path, object body) => world.Fleet.PostAsync(path, JsonSerializer.Serialize(body));
}
