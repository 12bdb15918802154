using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Clients;

/// <summary>
/// The two consumers of a feed: a live export into Valkey, and <c>cluster changes</c>, whose output a program reads from a pipe.
/// Both are checked by the orders of the Redis applications.
/// </summary>
internal sealed class Mirrors(Site site, Fleet fleet) : IDisposable
{
    public const string Orders = "shop:orders";

    private const int TargetPort = 6379;
    private const string Slot = "orders";

    private readonly ConcurrentDictionary<string, bool> _consumed = [];
    private NodeProcess? _valkey, _changes;
    private string[] _hosts = [];
    private int _generation;

    public NodeProcess? Export { get; private set; }

    /// <summary>The program that reads the pipe.</summary>
    public NodeProcess? Consumer { get; private set; }

    /// <summary>The timestamps at which it was killed. The manual allows the loss of what was in the pipe then.</summary>
    public ConcurrentQueue<long> ConsumerDeaths { get; } = [];

    public IReadOnlyCollection<string> Consumed => [.. _consumed.Keys];

    /// <summary>What a verb said that has ended by itself, or null.</summary>
    public string? Ended => ((NodeProcess?[])[Export, _changes]).Where(verb => verb is { Runs: false, WasEnded: false })
        .Select(verb => $"{(verb == Export ? "export" : "changes")}: {string.Join(' ', verb!.Errors.TakeLast(2))}").FirstOrDefault();

    private string At => string.Join(',', _hosts.Select(host => $"tls://{host}:{Administrator.RespPort}"));

    private (string, string?)[] SignIn => fleet.SignIn("feed", Fleet.FeedPassword);

    /// <summary>Starts both with an empty target and new slots: at first, and after the cluster's history has changed.</summary>
    public async Task StartOverAsync()
    {
        Dispose();
        _generation++;
        _consumed.Clear();
        _valkey = site.Laptop.Start(["valkey-server", "--bind", site.Laptop.Address, "--protected-mode", "no", "--save", ""]);
        var listed = JsonElement.Parse((await fleet.RunAsync("slot", "list", "--json")).Output);
        foreach (string old in SlotsOfElements(listed).Distinct()) await fleet.RunAsync("slot", "drop", old);
        await fleet.RunAsync("slot", "create", Slot, "--kind", "edits");
        await Poll.UntilAsync("Valkey answers", async () => (await ReadTargetAsync()) is [] ? null : "it is not empty");
        Restart();
    }

    /// <summary>Starts both again if one has ended, or if they name a node that is gone.</summary>
    public async Task DeployAsync()
    {
        if (Ended is null && !_hosts.Except(fleet.Members.Select(member => member.Name)).Any()) return;
        await StartAgainAsync();
    }

    public async Task StartAgainAsync()
    {
        // The consumer reads the pipe to its end, so this loses nothing.
        await _changes!.KillAsync();
        await Consumer!.ExitCodeAsync();
        Restart();
    }

    public void StartExport()
    {
        Export?.Dispose();
        Export = site.Applications.Start(ExportLine("--follow"), SignIn);
    }

    /// <summary>Ends the pipeline, if there is one, and starts another.</summary>
    public void StartConsumer()
    {
        _changes?.Dispose();
        Consumer?.Dispose();
        string pipe = $"pipe-{Stopwatch.GetTimestamp()}";
        Shell.Run("mkfifo", Path.Combine(site.Applications.Home, pipe));
        var log = new NodeLog("consumer");
        log.Added += Consume;
        Consumer = site.Applications.Start(["grep", "--line-buffered", "-F", $"\"{Orders}\"", pipe], log: log);
        string[] verb = [fleet.Program, "changes", Slot, "--at", At, "--cursor-file", $"cursor-{_generation}"];
        _changes = site.Applications.Start(["sh", "-c", $"exec \"$@\" >{pipe}", "sh", .. verb], SignIn);
    }

    public RespClient ConnectToTarget() => RespClient.Connect(site.Laptop.Address, TargetPort);

    public async Task<string[]> ReadTargetAsync()
    {
        using var target = ConnectToTarget();
        return [.. (await target.CallAsync("LRANGE", Orders, "0", "-1")).Items!.Select(order => order.Text)];
    }

    /// <summary>Switches back to the target, as docs/redis/moving.md says. The writers have stopped.</summary>
    public Task<Printed> FinishExportAsync() => site.Applications.RunAsync(ExportLine("--finish"), SignIn);

    public void Dispose()
    {
        foreach (var process in (NodeProcess?[])[Export, _changes, Consumer, _valkey]) process?.Dispose();
        Export = _changes = Consumer = _valkey = null;
    }

    private static IEnumerable<string> SlotsOfElements(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => json.EnumerateArray().SelectMany(SlotsOfElements),
        JsonValueKind.Object when json.TryGetProperty("kind", out var kind) =>
            $"{kind}" is "elements" or "edits" ? [$"{json.GetProperty("name")}"] : [],
        JsonValueKind.Object => json.EnumerateObject().SelectMany(property => SlotsOfElements(property.Value)),
        _ => [],
    };

    private void Restart()
    {
        _hosts = [.. fleet.Members.Select(member => member.Name)];
        StartExport();
        StartConsumer();
    }

    private string[] ExportLine(string mode) => [fleet.Program, "export", mode, "--at", At, "--into", $"laptop:{TargetPort}"];

    private void Consume(string line)
    {
        // A kill of the writer can leave half a line.
        if (!line.StartsWith('{') || !line.EndsWith('}')) return;
        foreach (var order in JsonElement.Parse(line).GetProperty("args").EnumerateArray()) _consumed[order.GetString()!] = true;
    }
}
