using System.Globalization;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Recovers deleted data and a lost cluster with the command line alone, following docs/operations/backup.md.</summary>
[Trait("Tier", "3")]
public sealed class ArchiveRescueScenarios(ITestOutputHelper output) : IDisposable
{
    private const string Password = "open-sesame";

    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("rescue");

    private string Url => Path.Combine(_folder.Path, "archive");

    [Fact]
    [Trait("Guarantee", "G44")]
    public async Task A_mistaken_delete_is_found_and_undone()
    {
        using var node = Archived("node", "cluster.shards=3", $"cluster.resp.password={Password}");
        await RunAsync(node, async () =>
        {
            using var client = node.Connect();
            Assert.True((await client.CallAsync("AUTH", Password)).IsOk);
            for (int i = 0; i < 50; i++)
            {
                Assert.True((await client.AnswerAsync("SET", $"user:{i}", $"name {i}")).IsOk);
                Assert.True((await client.AnswerAsync("SET", $"order:{i}", $"order {i}")).IsOk);
            }

            Assert.True((await client.AnswerAsync("SET", "user:guest", "for an hour", "EX", "3600")).IsOk);
            await client.AnswerAsync("DEL", "user:7");
            Assert.True((await client.AnswerAsync("FLUSHALL")).IsOk);
            Assert.True((await client.AnswerAsync("SET", "user:1", "somebody else by now")).IsOk);
            await ArchiveCommand.ReachesNowAsync(_log, Url);

            string into = $"127.0.0.1:{node.RespPort}",
                before = BeforeLast(await SaysAsync("find", "--from", Url, "--command", "FLUSHALL"));
            string[] arguments = ["restore", "--from", Url, "--time", before, "--keys", "user:*", "--only-missing", "--into", into];
            var (code, text) = await ArchiveCommand.RunAsync(_log, arguments);
            Assert.True(code == 2 && text.Contains("CLUSTER_PASSWORD", StringComparison.Ordinal), text);
            Assert.Contains("49 keys were written", await SaysAsync(arguments), StringComparison.Ordinal);
            Assert.Equal("50", (await client.AnswerAsync("DBSIZE")).Text);
            Assert.Contains("shard-2", await SaysAsync("restore", "--from", Url, "--time", before, "--dry-run"), StringComparison.Ordinal);
            Assert.Equal("somebody else by now", (await client.AnswerAsync("GET", "user:1")).Text);
            Assert.Equal("name 2", (await client.AnswerAsync("GET", "user:2")).Text);
            Assert.InRange(int.Parse((await client.AnswerAsync("TTL", "user:guest")).Text, CultureInfo.InvariantCulture), 3000, 3600);

            // One node is lost before the others.
            using var changes = JsonDocument.Parse(await SaysAsync("find", "--from", Url, "--key", "user:7", "--json"));
            var deletion = changes.RootElement.GetProperty("changes")
                .EnumerateArray()
                .First(static change => change.GetProperty("change").GetString() == "delete");
            string record = $"{deletion.GetProperty("shard").GetInt32()}:{deletion.GetProperty("lsn").GetInt64() - 1}";
            await SaysAsync("restore", "--from", Url, "--lsn", record, "--keys", "user:7", "--into", into);
            Assert.Equal("name 7", (await client.AnswerAsync("GET", "user:7")).Text);
            Assert.Contains(
                "nothing to delete", await SaysAsync("retention", "--from", Url, "--keep-for", "1", "--dry-run"), StringComparison.Ordinal);
        });

        static string BeforeLast(string found)
        {
            const string option = "--time ";
            int at = found.LastIndexOf(option, StringComparison.Ordinal) + option.Length;
            return found[at..found.IndexOf(' ', at)];
        }
    }

    [Fact]
    [Trait("Guarantee", "G43")]
    public async Task A_standby_replaces_a_lost_cluster_with_all_archived_writes()
    {
        string folder = Path.Combine(_folder.Path, "standby");
        using var node = Archived("node", "cluster.shards=3");
        await RunAsync(node, async () =>
        {
            await ArchiveCommand.HasCaughtUpAsync(node); // A standby refuses an empty archive.
            using var standby = NodeProcess.Start(_log, "archive", "follow", "--from", Url, "--to", folder, "--interval", "0.1");
            using (var client = node.Connect())
            {
                for (int i = 0; i < 200; i++)
                {
                    Assert.True((await client.AnswerAsync("SET", $"k{i}", $"v{i}")).IsOk);
                    if (i == 100) await standby.LinesAsync("the standby has begun", static lines => lines.Length > 0);
                }
            }

            await ArchiveCommand.HasCaughtUpAsync(node);
            await node.KillAsync();
            standby.Send(Signal.Terminate);
            Assert.Equal(0, await standby.ExitCodeAsync());
        });

        // It resumes at its previous position and picks up what was archived since.
        await SaysAsync("follow", "--from", Url, "--to", folder, "--once");
        await SaysAsync("open", "--data", folder);
        using var successor = new Member("successor", folder, 0);
        await RunAsync(successor, async () =>
        {
            using var client = successor.Connect();
            for (int i = 0; i < 200; i++) Assert.Equal($"v{i}", (await client.AnswerAsync("GET", $"k{i}")).Text);
            Assert.True((await client.AnswerAsync("SET", "k0", "new")).IsOk);
        });
    }

    public void Dispose() => _folder.Dispose();

    private Member Archived(string name, params string[] definitions) =>
        new(name, Path.Combine(_folder.Path, name), 0, [$"cluster.archive.url={Url}", "cluster.archive.rpo-target=200ms", .. definitions]);

    private async Task RunAsync(Member node, Func<Task> story)
    {
        try
        {
            await node.StartAsync();
            await story();
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    private async Task<string> SaysAsync(params string[] arguments)
    {
        var (code, text) = await ArchiveCommand.RunAsync(Password, _log, arguments);
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: exit code {code}: {text}");
        return text;
    }
}
