using System.Text.Json;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Health;

/// <summary>What an operator can see and do at a node.</summary>
internal static class Operator
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public static async Task<(int Status, string Text)> HttpAsync(
        this Member node, string path, string method = "GET", string? body = null, string? authorization = null)
    {
        using var request = new HttpRequestMessage(new(method), $"http://{node.Host.Address}:{node.HttpPort}{path}");
        if (body is not null) request.Content = new StringContent(body, null, "application/json");
        if (authorization is not null) request.Headers.Add("Authorization", authorization);
        using var reply = await Http.SendAsync(request);
        return ((int)reply.StatusCode, await reply.Content.ReadAsStringAsync());
    }

    public static async Task<JsonElement> JsonAsync(this Member node, string path) => JsonElement.Parse((await node.HttpAsync(path)).Text);

    public static Task ProbeAsync(this Member node, string probe, int status = 200) => Poll.UntilAsync(
        $"{probe} of {node.Name} gives {status}",
        async () => await node.HttpAsync($"/health/{probe}") is var reply && reply.Status == status ? null : reply.Text, Poll.Seldom);

    public static async Task<string> SendAsync(this Member node, params string[] command)
    {
        using var client = node.Connect();
        return (await client.AnswerAsync(command)).Text;
    }

    /// <summary>Waits until a node that is cut off says so. Later connections get the errors of their commands.</summary>
    public static Task SendsClientsAwayAsync(this Member node) => Poll.UntilAsync($"{node.Name} sends its clients away", async () =>
    {
        using var client = node.Connect();
        string reply = (await client.CallAsync("PING")).Text;
        return reply.StartsWith("LOADING this node reaches no leader", StringComparison.Ordinal) ? null : reply;
    });

    /// <summary>Changes a setting of the cluster. Each node takes it at its next start.</summary>
    public static async Task ConfigureAsync(this Member node, string key, string value) =>
        Assert.Equal("OK", await node.SendAsync("CONFIG", "SET", key, value));

    /// <summary>Runs a verb against the running node, or on the folder of the stopped one.</summary>
    public static async Task<string> RunAsync(this Member node, string line, int exitCode = 0)
    {
        string[] at = node.Runs ? ["--at", $"{node.Host.Address}:{node.RespPort}"] : [];
        using var verb = NodeProcess.Start(node.Log, [.. line.Split(' ').Select(word => word == "DIR" ? node.Folder : word), .. at]);
        int code = await verb.ExitCodeAsync();
        string text = string.Join('\n', verb.Output.Concat(verb.Errors));
        Assert.True(code == exitCode, $"{line}: exit code {code}: {text}");
        return text;
    }

    /// <summary>Runs the command lines of a remedy as they are printed.</summary>
    public static async Task FollowAsync(this Member node, string remedy, string more = "")
    {
        var commands = Regex.Matches(remedy, "`cluster ([^`]+)`");
        Assert.NotEmpty(commands);
        foreach (Match command in commands) await node.RunAsync(command.Groups[1].Value + more);
    }

    public static async Task StopAsync(this Member node)
    {
        node.Process!.Send(Signal.Terminate);
        Assert.Equal(0, await node.Process.ExitCodeAsync());
    }

    /// <summary>Waits for an alarm of that kind whose remedy says that. Returns the alarm.</summary>
    public static async Task<(string Text, string Remedy)> AlarmAsync(this Member node, string kind, string advice)
    {
        (string? Kind, string Text, string Remedy) found = (null, "", "");
        await Poll.UntilAsync($"the alarm {kind} advises '{advice}'", async () =>
        {
            var alarms = await AlarmsAsync(node);
            found = alarms.Find(alarm => alarm.Kind == kind && alarm.Remedy.Contains(advice, StringComparison.Ordinal));
            return found.Kind is null ? $"there are: {string.Join('\n', alarms)}\n{node.Log.Tail()}" : null;
        }, Poll.Seldom);
        return (found.Text, found.Remedy);
    }

    public static Task IsHealthyAsync(this Member node) => Poll.UntilAsync(
        "no alarm is left", async () => await AlarmsAsync(node) is [_, ..] left ? string.Join('\n', left) : null, Poll.Seldom);

    public static async Task<Member[]> StartHealthyAsync(this NodeGroup cluster)
    {
        await cluster.StartAsync();
        foreach (var node in cluster.All) await node.ProbeAsync("replicated");
        await cluster.All[0].IsHealthyAsync();
        return cluster.All;
    }

    private static async Task<List<(string Kind, string Text, string Remedy)>> AlarmsAsync(Member node) =>
        [.. (await node.JsonAsync("/api/status")).GetProperty("verdict").GetProperty("alarms").EnumerateArray()
            .Select(alarm => ($"{alarm.GetProperty("kind")}", $"{alarm.GetProperty("text")}", $"{alarm.GetProperty("remedy")}"))];
}
