using System.Net;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

[Trait("Tier", "3"), Trait("Needs", "libsql")]
public sealed class LibsqlScenarios(ITestOutputHelper output) : IDisposable
{
    private static readonly int Kills = Scale.Long ? 50 : 1;

    private readonly Folder _folder = new();
    private readonly ChildProcess _client = new("node", [Path.Combine(AppContext.BaseDirectory, "Sqlite", "libsql.cjs")]);

    [Fact]
    public async Task The_libsql_client_loses_and_doubles_no_row_through_failovers_and_a_deleted_database_returns_only_by_a_restore()
    {
        var (users, archive) = (Path.Combine(_folder.Path, "users.acl"), Path.Combine(_folder.Path, "archive"));
        await File.WriteAllLinesAsync(users, ["user writer on >secret sqlite:app*", "user reader on >secret sqlite-read:app"]);
        using var cluster = new ThreeNodes(
            "cluster.balance-leaders-after=0", $"cluster.resp.acl-file=\"{users}\"",
            $"cluster.archive.url=\"{archive}\"", "cluster.archive.rpo-target=200ms");
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await SendAsync(HttpMethod.Put, cluster.All[0]);
            await StepAsync("use", cluster.All);
            await FailOverAsync(cluster, Signal.Stop);
            for (int kill = 1; kill < Kills; kill++)
                await (await FailOverAsync(cluster, kill % 4 == 1 ? Signal.Terminate : null)).StartAsync();
            var away = await FailOverAsync(cluster, null);
            output.WriteLine(await StepAsync("check", cluster.Living));

            long moment = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
            string[] old = [.. cluster.All.SelectMany(node => Directory.GetDirectories(Path.Combine(node.Folder, "sqlite")))];
            await SendAsync(HttpMethod.Delete, cluster.Living.First());
            await SendAsync(HttpMethod.Put, cluster.Living.Last());
            await away.StartAsync();
            await StepAsync("empty", cluster.All);
            await Poll.UntilAsync("the files of the deleted database are gone", () => !old.Any(Directory.Exists));

            using var restored = new Member("new", Path.Combine(_folder.Path, "new"), 0);
            await ArchiveCommand.SucceedsAsync(
                "restored", restored.Log, "restore", "--from", archive, "--time", $"{moment}", "--to", restored.Folder);
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));
            await restored.StartAsync();
            await StepAsync("check", restored);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    public void Dispose()
    {
        _client.Dispose();
        _folder.Dispose();
    }

    private static Task<TimeSpan> SendAsync(HttpMethod method, Member node) => Poll.UntilAsync($"{method} is done", async () =>
    {
        using var reply = await SqliteApi.Http.SendAsync(new(method, SqliteApi.UrlOf(node)));
        return reply.IsSuccessStatusCode || reply.StatusCode == HttpStatusCode.NotFound ? null : await reply.Content.ReadAsStringAsync();
    });

    /// <param name="signal">Null kills the writer.</param>
    private async Task<Member> FailOverAsync(ThreeNodes cluster, Signal? signal)
    {
        var writer = (await SqliteApi.WriteAsync(cluster.All, "SELECT 1")).Writer.Node;
        await StepAsync("start", cluster.Except(writer));
        if (signal is { } sent) writer.Process!.Send(sent);
        else await writer.KillAsync();
        if (signal == Signal.Terminate) await writer.Process!.ExitCodeAsync();
        await StepAsync("stop");
        if (signal == Signal.Stop) writer.Process!.Send(Signal.Continue);
        return writer;
    }

    private async Task<string> StepAsync(string step, params IEnumerable<Member> nodes)
    {
        string answer = await _client.AskAsync(string.Join(' ', nodes.Select(SqliteApi.UrlOf).Prepend(step)));
        Assert.True(answer.StartsWith("ok ", StringComparison.Ordinal), answer);
        return answer;
    }
}
