using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>
/// The console in Chromium. Each step is in the folder Browser, and fails if the page logs an error or axe finds something serious.
/// They run alone, because other scenarios add network interfaces.
/// </summary>
[Trait("Tier", "2"), Trait("Needs", "chromium")]
public sealed class ConsoleScenarios
{
    [Fact]
    public async Task An_operator_reads_hostile_data_undoes_a_delete_and_watches_nodes_die()
    {
        using var archive = new Folder();
        using var cluster = new ThreeNodes(
            "cluster.shards=3", "cluster.identity=cluster", $"cluster.archive.url=\"{archive.Path}\"", "cluster.sqlite.databases=[ledger]");
        using var browser = await OpenAsync(cluster);
        await RunAsync(browser, "overview overview-3", "nodePage", "hostileText", "stores", "journals");
        await RunAsync(browser, "tree", "editString", "editElements", "shiftedList", "lostReply", "documents", "sql", "deleteKey");
        await ArchiveCommand.HasCaughtUpAsync(cluster.All[0]);
        await RunAsync(browser, "bringBackByClicks", "administer", "otherOrigin", "signIn");

        using (var client = cluster.All[0].Connect()) Assert.True((await client.AnswerAsync("CLUSTER", "TRANSFER", "1", "node-2")).IsOk);
        await RunAsync(browser, "settled");
        await cluster.All[1].Process!.KillAsync();
        await RunAsync(browser, "killedLeader node-2", "replaceAndForget node-2");
        await cluster.All[2].Process!.KillAsync();
        await RunAsync(browser, "noQuorum");
        DiagnoseWithoutQuorum(cluster.All[0]);
        await cluster.All[0].Process!.KillAsync();
        await RunAsync(browser, "noContact");
        await browser.FinishAsync();
    }

    [Fact]
    public async Task Many_shards_many_keys_and_a_huge_value_make_small_replies_and_pages()
    {
        var (shards, keys) = Scale.Long ? (256, 1_000_000) : (12, 100_000);
        using var cluster = ThreeNodes.Patient($"cluster.shards={shards}");
        using var browser = await OpenAsync(cluster);
        for (int first = 0; first < keys; first += 100_000) await RunAsync(browser, $"fill {first}");
        await RunAsync(browser, $"overview overview-{shards}", "largeData", "reshard", "drainAndResume");
        await browser.FinishAsync();
    }

    /// <summary>The nodes are those of hocon/three-nodes: TLS, users, and an encrypted archive whose key no node has.</summary>
    [Fact]
    public async Task A_team_mends_all_kinds_of_data_and_changes_settings_within_its_rights()
    {
        using var folder = new Folder();
        string secrets = Path.Combine(folder.Path, "secrets"), keep = Path.Combine(folder.Path, "keep");
        Shell.Run(NodeProcess.DefaultProgram, "secrets", "--to", secrets, "--keep", keep);
        using var cluster = ThreeNodes.WithTls(
            $"cluster.secrets-dir=\"{secrets}\"", $"cluster.archive.url=\"{folder.Path}/archive\"", "cluster.shards=3");
        foreach (var node in cluster.All) node.Variables["XDG_DATA_HOME"] = folder.Path;
        await cluster.StartAsync();
        using var browser = new ChildProcess("node", ScriptOf("team"), keep, $"{cluster.All[0].HttpPort}", $"{cluster.All[0].RespPort}");
        await RunAsync(browser, "prepare", "signIn admin", "signIn clerk", "offers clerk");
        await RunAsync(browser, "keys clerk", "documents clerk", "sql admin");
        await RunAsync(browser, "undoKeys clerk", "undoRows admin", "undoDocuments clerk", "undoEvents admin");
        await RunAsync(browser, "undoDrop admin", "keptConflict admin", "archiveRights clerk");
        await RunAsync(browser, "keyHistory clerk", "commands admin", "settings admin", "everyPage admin", "leave admin");

        // From here on, the administrator uses the phone behind the proxy.
        await RunAsync(browser, "anotherUser clerk", "everyPage clerk", "settings clerk");
        await RunAsync(browser, "restart clerk", "reload clerk", "restarted clerk", "restartOwn clerk", "restarted clerk");
        await Task.WhenAll(cluster.All[1].KillAsync(), cluster.All[2].KillAsync());
        await RunAsync(browser, "outage clerk");
        await browser.FinishAsync();
    }

    private static string ScriptOf(string name) => Path.Combine(AppContext.BaseDirectory, "Browser", $"{name}.cjs");

    private static void DiagnoseWithoutQuorum(Member node)
    {
        using var folder = new Folder();
        string path = Path.Combine(folder.Path, "report.json");
        Assert.Null(Shell.Try(NodeProcess.DefaultProgram, "diagnose", path, "--at", $"127.0.0.1:{node.RespPort}"));
        string report = File.ReadAllText(path);
        Assert.Contains("the details of node-3, which does not answer", report);
        Assert.Contains("\"health\": \"unavailable\"", report);
        Assert.DoesNotContain("onerror", report);
    }

    private static async Task<ChildProcess> OpenAsync(ThreeNodes cluster)
    {
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        var node = cluster.All[0];
        return new ChildProcess("node", ScriptOf("steps"), $"http://127.0.0.1:{node.HttpPort}", $"{node.RespPort}");
    }

    private static async Task RunAsync(ChildProcess browser, params string[] steps)
    {
        foreach (string step in steps)
            if (await browser.AskAsync(step) is not "ok" and var failure) Assert.Fail($"{step}: {failure}");
    }
}
