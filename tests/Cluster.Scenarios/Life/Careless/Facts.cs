using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>All that a verb can change and the applications do not, by name: settings, members, keys, files and data.</summary>
internal sealed class Facts
{
    private readonly ConcurrentDictionary<string, string> _values = [];

    public string? this[string name] => _values.GetValueOrDefault(name);

    public static async Task<Facts> ReadAsync(World world, Desk desk)
    {
        Facts facts = new();
        await Poll.UntilAsync("the state of the cluster is read", async () =>
        {
            facts = new();
            var node = world.Fleet.Any();
            await Task.WhenAll(
                facts.ReadSettingsAsync(world, node), facts.ReadRotationsAsync(world, node), facts.ReadMembersAsync(world, node),
                facts.ReadStoresAsync(world, node), facts.ReadUsersAndKeysAsync(world, node));
            facts.ReadMachines(world, desk);
            return null;
        }, Poll.Seldom);
        return facts;
    }

    /// <summary>The value of a file's fact.</summary>
    public static string HashOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..8];

    public IEnumerable<string> NamesWith(string prefix) => _values.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Each begins with the name of its fact.</summary>
    public string[] ChangesSince(Facts earlier) =>
    [
        .. _values.Keys.Union(earlier._values.Keys).Where(name => this[name] != earlier[name]).Order(StringComparer.Ordinal)
            .Select(name => $"{name}: {earlier[name] ?? "none"} -> {this[name] ?? "none"}"),
    ];

    private static async Task<JsonElement[]> RowsAsync(World world, NodeMachine node, string path, string list) =>
        [.. JsonElement.Parse(await world.Administrator.TextAsync(node, path)).GetProperty(list).EnumerateArray()];

    private static string Text(JsonElement row, string field) => row.TryGetProperty(field, out var value) ? $"{value}" : "";

    private async Task ReadSettingsAsync(World world, NodeMachine node)
    {
        foreach (var row in await RowsAsync(world, node, "/api/config", "settings"))
        {
            _values[$"setting {Text(row, "key")}"] = Text(row, "value").Trim('"');
            if (row.GetProperty("differing").GetArrayLength() > 0) _values[$"pending {Text(row, "key")}"] = Text(row, "differing");
        }
    }

    private async Task ReadRotationsAsync(World world, NodeMachine node)
    {
        var keys = JsonElement.Parse(await world.Administrator.TextAsync(node, "/api/rotations"));
        foreach (var row in keys.GetProperty("rotations").EnumerateArray()) _values[$"rotation {Text(row, "kind")}"] = Text(row, "stage");
        _values["advice on keys"] = Text(keys, "advice");
    }

    private async Task ReadMembersAsync(World world, NodeMachine node)
    {
        foreach (var row in await RowsAsync(world, node, "/api/status", "nodes"))
        {
            _values[$"node {Text(row, "name")}"] = Text(row, "duty");
            _values[$"role {Text(row, "name")}"] = Text(row, "role") == "reader" ? "reader" : "voter";
            _values[$"replicas {Text(row, "name")}"] = Text(row, "replicas") == "0" ? "none" : "some";
        }

        var topology = await world.Administrator.TopologyAsync(node);
        _values["level"] = $"{topology.Level}";
        _values["shards"] = $"{topology.Shards.Count(shard => shard.Life is null or "serving")}";
        if (topology.Shards.Any(shard => shard.Life == "planned") || topology.Placement is { Moving: > 0 }) _values["move"] = "under way";
    }

    private async Task ReadStoresAsync(World world, NodeMachine node)
    {
        foreach (var shard in await RowsAsync(world, node, "/api/slots", "shards"))
            foreach (var slot in shard.GetProperty("slots").EnumerateArray().Where(slot => Text(slot, "kind") == "consumer"))
                _values[$"slot {Text(slot, "name")}"] = "exists";
        foreach (var row in await RowsAsync(world, node, "/api/sqlite", "databases")) _values[$"database {Text(row, "name")}"] = "exists";
        foreach (var row in await RowsAsync(world, node, "/api/buckets", "buckets")) _values[$"bucket {row}"] = "exists";
        foreach (var row in await RowsAsync(world, node, "/api/journals", "journals"))
            _values[$"journal {Text(row, "name")}"] = Text(row, "state");
    }

    private async Task ReadUsersAndKeysAsync(World world, NodeMachine node)
    {
        using var client = await world.Administrator.ConnectAsync(node);
        await client.SendAsync([["ACL", "LIST"], ["KEYS", "*marker:*"], ["SELECT", "2"], ["DBSIZE"]]);
        var replies = await client.ReceiveAsync(4);
        if (replies.Any(reply => reply.Kind == ReplyKind.Error)) throw new IOException(string.Join(", ", replies));
        _values["users"] = string.Join("; ", replies[0].Items!.Select(user => user.Text).Order(StringComparer.Ordinal));
        _values["markers"] = $"{replies[1].Items!.Length}";
        _values["imported keys"] = replies[3].Text;
    }

    private void ReadMachines(World world, Desk desk)
    {
        _values["program"] = world.Site.Build.Target;
        foreach (var node in world.Fleet.Members)
        {
            if (node.Runs) _values[$"process {node.Name}"] = $"{node.Node!.Id}, start {NodeMachine.StartsIn(node.Node.Output)}";
            foreach (string file in (string[])["secret", "authority.pem", "credentials.json"])
                AddFile($"{file} {node.Name}", Path.Combine(node.Data, "start", file));
        }

        foreach (string file in Directory.GetFiles(world.Site.Keep)) AddFile($"keep {Path.GetFileName(file)}", file);
        foreach (string key in File.ReadLines(world.Fleet.ArchiveKey).Where(line => line.StartsWith("AGE-", StringComparison.Ordinal)))
            _values[$"keep opens {HashOf(key)}"] = "yes";
        if (desk.Neighbour is not { } neighbour) return;
        foreach (string file in Directory.GetFiles(neighbour.Keep)) AddFile($"neighbour {Path.GetFileName(file)}", file);
    }

    private void AddFile(string name, string file)
    {
        if (File.Exists(file)) _values[name] = HashOf(File.ReadAllText(file));
    }
}
