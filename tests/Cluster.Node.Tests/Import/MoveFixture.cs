using Cluster.Node.Tests.Support;
using Cluster.Node.Verbs.Administration;
using Cluster.Scenarios.Import;
using Xunit;
using Folder = Cluster.Scenarios.Harness.Folder;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Import;

/// <summary>Gives each test an empty node and folder, and runs the verbs against them.</summary>
public abstract class MoveFixture(RunningNode node) : IClassFixture<RunningNode>, IAsyncLifetime
{
    private protected Folder Files { get; } = new();

    protected int Port => node.Port;

    protected Uri Http => node.Http;

    protected string Address => $"127.0.0.1:{Port}";

    protected string Exported => Path.Combine(Files.Path, "out.rdb");

    public Task InitializeAsync() => RunAsync("CONFIG SET maxmemory 0 maxmemory-policy noeviction", "FLUSHALL", "FUNCTION FLUSH");

    public Task DisposeAsync()
    {
        Files.Dispose();
        return Task.CompletedTask;
    }

    /// <summary>A write before the first replica has offset 0, which WAIT takes as acknowledged. So only the second counts.</summary>
    private protected static Task AcknowledgedAsync(RedisServer source, Task following) =>
        Poll.UntilAsync("the importer acknowledges", async () => following.IsCompleted
            || await source.RunAsync("INCR mark", "WAIT 1 500", "INCR mark", "WAIT 1 500") is [_, { Text: "1" }, _, { Text: "1" }]
            ? null
            : "not yet");

    /// <summary>Returns the URL of a user who lacks those rights.</summary>
    private protected static async Task<string> UserAsync(RedisServer source, string lacking)
    {
        Assert.True((await source.RunAsync($"ACL SETUSER mover on >secret ~* +@all {lacking}"))[0].IsOk);
        return source.Url.Replace("//", "//mover:secret@");
    }

    protected static async Task ExpectAsync(int code, string text, params string[] arguments)
    {
        using var output = new StringWriter();
        int actual = await ClusterProgram.RunAsync(arguments, output, output);
        Assert.True(actual == code && $"{output}".Contains(text), $"{string.Join(' ', arguments)} ends with {actual}:\n{output}");
    }

    protected Task ImportAsync(int code, string text, params string[] arguments) =>
        ExpectAsync(code, text, ["import", "--into", Address, .. arguments]);

    protected Task ExportAsync(string format) =>
        ExpectAsync(0, "one moment", "export", Exported, "--at", Address, "--for", format, "--replace");

    protected async Task<string> RunAsync(params string[] commands) => $"{(await Contents.RunAsync(Port, commands))[^1]}";

    protected Task<string[]> ContentsAsync(int? port = null, string release = "") =>
        Contents.OfAsync([port ?? Port], exactTimes: release != "redis-6.2");

    protected string AppendOnlyFile(params string[] commands)
    {
        string file = Path.Combine(Files.Path, "appendonly.aof");
        File.WriteAllBytes(file, [.. "#TS:1\r\n"u8, .. commands.SelectMany(command => RespChannel.Encode([.. command.Split(' ')]))]);
        return file;
    }
}
