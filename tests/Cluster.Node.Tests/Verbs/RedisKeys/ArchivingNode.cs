using System.Globalization;
using System.Text.Json;
using Cluster.Node.Tests.Launching;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Verbs.RedisKeys;

/// <summary>One node of two shards with an archive, as a process, and the verbs that bring its keys back.</summary>
internal sealed class ArchivingNode : IDisposable
{
    private readonly Folder _folder = new();
    private readonly NodeProcess _process;

    private ArchivingNode((string, string?)[] variables)
    {
        string[] options = StartedNode.Defining(
            "cluster.shards=2", "cluster.write-timeout=30s", $"cluster.archive.url={Archive}", "cluster.archive.rpo-target=200ms");
        _process = NodeProcess.StartLoneNode(Path.Combine(_folder.Path, "data"), options, variables);
    }

    public int Port { get; private set; }

    public string Address => $"127.0.0.1:{Port}";

    private string Archive => Path.Combine(_folder.Path, "archive");

    public static async Task<ArchivingNode> StartAsync(params (string, string?)[] variables)
    {
        var node = new ArchivingNode(variables);
        node.Port = (await node._process.ReadyAsync()).Resp.Port;
        await Poll.UntilAsync("the archive has begun", async () =>
            await TryAsync("archive", "restore", "--from", node.Archive, "--dry-run") is { Code: not 0 } failed ? failed.Text : null);
        return node;
    }

    public static async Task<(int Code, string Text)> TryAsync(params string[] words)
    {
        var text = new StringWriter { NewLine = "\n" };
        return (await ClusterProgram.RunAsync(words, text, text), text.ToString());
    }

    /// <summary>Each line of --json as "state item".</summary>
    public static string[] ItemsIn(string output) =>
    [
        .. from line in output.Split('\n')
           where line.StartsWith("{\"state\"", StringComparison.Ordinal)
           let listed = JsonElement.Parse(line)
           select $"{listed.GetProperty("state")} {listed.GetProperty("item")}",
    ];

    /// <summary>Returns the last reply. None may be an error.</summary>
    public async Task<string> RunAsync(params IEnumerable<string> commands)
    {
        var replies = await Contents.RunAsync(Port, commands);
        Assert.DoesNotContain(replies, reply => reply.Kind == ReplyKind.Error);
        return $"{replies[^1]}";
    }

    /// <summary>A moment after all writes so far, and before all that follow.</summary>
    public async Task<string> MomentAsync()
    {
        long first = await ClockAsync();
        long moment = first;
        await Poll.UntilAsync("the clock has advanced", async () => (moment = await ClockAsync()) > first + 1000 ? null : "not yet");
        await Poll.UntilAsync("the clock has passed the moment", async () => await ClockAsync() > moment + 1000 ? null : "not yet");
        return moment.ToString(CultureInfo.InvariantCulture);
    }

    public string[] Verb(string name, params string[] options) => ["archive", name, "--from", Archive, "--into", Address, .. options];

    public async Task<string> ExpectAsync(int code, string name, params string[] options)
    {
        var result = await TryAsync(Verb(name, options));
        Assert.True(result.Code == code, $"exit code {result.Code}: {result.Text[^Math.Min(result.Text.Length, 3000)..]}");
        return result.Text;
    }

    public void Dispose()
    {
        _process.Dispose();
        _folder.Dispose();
    }

    private async Task<long> ClockAsync()
    {
        long[] parts = [.. (await Contents.RunAsync(Port, "TIME"))[0].Items!.Select(part => long.Parse(part.Text, provider: null))];
        return parts[0] * 1_000_000 + parts[1];
    }
}
