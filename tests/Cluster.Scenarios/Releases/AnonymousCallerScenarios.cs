using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Cluster.Scenarios.Sqlite;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Releases;

public sealed class AnonymousCallerScenarios(ITestOutputHelper output)
{
    private const string Password = "long-password", Sql = """POST /api/sqlite/app/v3/pipeline {"requests":[{"type":"execute","stmt":""";

    /// <summary>Whether it works: anonymously on 0.2.0, then on this build, with the password, and anonymously with the setting.</summary>
    private static readonly (string Works, string Request)[] Table =
    [
        ("yyyy", "GET /api/topology"),
        ("yyyy", "GET /api/sqlite/app/ltx/0"),
        ("yyyy", "POST /api/slots/feed"),
        ("yyyy", "DELETE /api/slots/feed"),
        ("yyyy", "POST /api/archive/snapshot"),
        ("yyyy", """PUT /api/buckets/b/documents/1 {"n":1}"""),
        ("nnyy", """POST /api/buckets/b/find-and-modify {"filter":{},"update":{"$set":{"n":2}}}"""),
        ("yyyy", "DELETE /api/buckets/b"),
        ("nyyy", Sql + """{"sql":"SELECT n FROM t"}}]}"""),
        ("nnyy", Sql + """{"sql":"UPDATE t SET n = 0"}}]}"""),
        ("nnyy", "PUT /api/sqlite/made"),
        ("nnyy", "DELETE /api/sqlite/made"),
        ("nnyn", "GET /api/keys"),
        ("nnyn", """POST /api/commands {"commands":["ACL SETUSER guest on"]}"""),
        ("nnyn", "DELETE /api/drain?node=one"),
        ("nnyn", "POST /api/transfer?shard=0&node=one"),
    ];

    [Fact, Trait("Tier", "2"), Trait("Needs", "release-0.2.0")]
    public async Task An_upgrade_lets_a_caller_without_the_client_password_change_nothing_new()
    {
        using var folder = new Folder();
        using var node = new Member(
            "one", folder.Path, 0, Member.OlderDefaults, "cluster.shards=1", SqliteApi.Setting, $"cluster.resp.password={Password}");
        node.Program = PastRelease.Of("0.2.0").Program;
        await node.StartAsync();
        await SqliteApi.WriteAsync([node], "CREATE TABLE IF NOT EXISTS t AS SELECT 100 AS n");
        string[] seen = new string[Table.Length];
        await TryAllAsync(null);

        await node.StopAsync();
        node.Program = null;
        await node.StartAsync();
        using (var raise = NodeProcess.StartWithPassword(Password, node.Log, "level", "raise", "--at", $"127.0.0.1:{node.RespPort}"))
            Assert.Equal(0, await raise.ExitCodeAsync());
        Assert.Equal(201, (await node.HttpAsync("/api/sqlite/made", "PUT", null, $"Bearer default:{Password}")).Status);
        await TryAllAsync(null, namesSetting: true);
        await TryAllAsync($"Bearer default:{Password}");
        await node.StopAsync();
        node.OwnDefinitions.Add("cluster.http.anonymous-writes=on");
        await node.StartAsync();
        await TryAllAsync(null);

        foreach (var (works, row) in seen.Zip(Table)) output.WriteLine($"{works} {row.Request}");
        Assert.Equal(Table.Select(row => row.Works), seen);

        async Task TryAllAsync(string? authorization, bool namesSetting = false)
        {
            foreach (var (i, (works, request)) in Table.Index())
            {
                string[] words = request.Split(' ', 3);
                var (status, text) = await node.HttpAsync(words[1], words[0], words.ElementAtOrDefault(2), authorization);
                seen[i] += status < 300 && !text.Contains("\"type\":\"error\"") ? "y" : "n";
                if (namesSetting && works == "nnyy") Assert.Contains("cluster.http.anonymous-writes", text);
            }
        }
    }
}
