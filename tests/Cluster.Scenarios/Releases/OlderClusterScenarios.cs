using System.Text.Json;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;

namespace Cluster.Scenarios.Releases;

[Trait("Tier", "2"), Trait("Needs", "releases")]
public class OlderClusterScenarios
{
    [Fact]
    public async Task The_files_decide_until_a_value_is_stored_which_needs_the_raise()
    {
        using var cluster = ThreeNodes.Patient(Member.OlderDefaults, "cluster.archive.keep-for=9d");
        await cluster.FoundByLastReleaseAsync();
        cluster.All[2].OwnDefinitions.Add("cluster.replace-after=20m");
        var nodes = await cluster.StartHealthyAsync();
        Assert.Equal(["cluster", "off", "9d", "20m"], await ValuesAsync(nodes[2]));
        await Poll.UntilAsync("the difference is advice", async () =>
            $"{(await nodes[0].JsonAsync("/api/status")).GetProperty("advice")}" is var advice && advice.Contains("replace-after differs")
                ? null
                : advice);
        Assert.Contains("cluster level raise", await nodes[0].SendAsync("CONFIG", "SET", "cluster.replace-after", "30m"));

        await nodes[0].RunAsync("level raise");
        await Poll.UntilAsync("the value is stored", async () =>
            await nodes[0].SendAsync("CONFIG", "SET", "cluster.replace-after", "30m") is var reply && reply == "OK" ? null : reply);
        await nodes[2].StopAsync();
        nodes[2].OwnDefinitions.Add("cluster.archive.keep-for=8d");
        await nodes[2].StartAsync();
        Assert.Equal(["cluster", "off", "8d", "30m"], await ValuesAsync(nodes[2]));
    }

    [Fact]
    public async Task A_password_and_a_user_that_commands_have_set_outlast_a_restart()
    {
        using var cluster = ThreeNodes.Patient(Member.OlderDefaults);
        await cluster.FoundByLastReleaseAsync();
        var nodes = await cluster.StartHealthyAsync();
        Assert.Equal("OK", await nodes[0].SendAsync("ACL", "SETUSER", "app", "on", ">own", "~*", "+get"));
        Assert.Equal("OK", await nodes[0].SendAsync("CONFIG", "SET", "requirepass", "first"));
        await Task.WhenAll(nodes.Select(node => node.KillAsync()));

        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        Assert.StartsWith("NOAUTH", await nodes[1].SendAsync("GET", "k"));
        Assert.Equal(401, (await nodes[1].HttpAsync("/api/buckets/people", "DELETE")).Status);
        Assert.Equal("OK", await nodes[1].SendAsync("AUTH", "app", "own"));
    }

    [Fact]
    public async Task Both_releases_show_the_advice_and_the_alarms_of_a_half_upgraded_cluster()
    {
        using var cluster = ThreeNodes.Patient(Member.OlderDefaults);
        await cluster.FoundByLastReleaseAsync();
        var (upgraded, older) = (cluster.All[0], cluster.All[2]);
        older.Program = PastRelease.Program;
        older.OwnDefinitions.Add("cluster.replace-after=20m");
        older.OwnDefinitions.Add("cluster.maxmemory-policy=allkeys-lru");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await upgraded.AlarmAsync("settings", "restart it");

        var status = await upgraded.JsonAsync("/api/status");
        var alarm = status.GetProperty("verdict").GetProperty("alarms").EnumerateArray()
            .Single(item => item.GetProperty("kind").ValueEquals("settings"));
        Assert.Equal("a setting needs attention", alarm.GetProperty("title").GetString());
        Assert.Equal(older.Name, alarm.GetProperty("node").GetString());
        var advice = status.GetProperty("adviceDetails").EnumerateArray()
            .Single(item => item.GetRawText().Contains("replace-after", StringComparison.Ordinal));
        Assert.Equal("cluster.replace-after differs", advice.GetProperty("title").GetString());

        // Each release's verb asks a node of the other.
        using var olderVerb = NodeProcess.Start(
            upgraded.Log, null, PastRelease.Program, ["status", "--at", $"{upgraded.Host.Address}:{upgraded.RespPort}"]);
        Assert.Equal(1, await olderVerb.ExitCodeAsync());
        foreach (string text in (string[])[string.Join('\n', olderVerb.Output), await older.RunAsync("status", exitCode: 1)])
        {
            Assert.Single(text.Split('\n'), line => line.StartsWith("advice: cluster.replace-after differs: ", StringComparison.Ordinal));
            Assert.Contains($"ALARM {older.Name}: it lacks the cluster.maxmemory-policy", text);
        }
    }

    private static async Task<IEnumerable<string>> ValuesAsync(Member node)
    {
        JsonElement[] rows = [.. (await node.JsonAsync("/api/config")).GetProperty("settings").EnumerateArray()];
        return ((string[])["identity", "archive.layered-snapshots", "archive.keep-for", "replace-after"])
            .Select(key => $"{rows.Single(row => row.GetProperty("key").ValueEquals($"cluster.{key}")).GetProperty("value")}");
    }
}
