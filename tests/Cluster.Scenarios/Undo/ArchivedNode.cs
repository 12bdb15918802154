using System.Text.Json;
using Cluster.Scenarios.Harness;
using Cluster.Server.Api.Verbs;
using Cluster.TestKit;
using Xunit;

namespace Cluster.Scenarios.Undo;

/// <summary>One node with an archive, and the verbs that bring its data back.</summary>
public sealed class ArchivedNode : IAsyncLifetime
{
    private readonly Folder _folder = new();
    private readonly Folder _previews = new();
    private readonly NodeLog _log = new("undo");

    public TestCluster Cluster { get; private set; } = null!;

    public TestNode Node => Cluster.Nodes[0];

    public static string Now() => $"{TimeProvider.System.GetUtcNow().UtcDateTime:yyyy-MM-ddTHH:mm:ss.ffffff}Z";

    /// <summary>Makes a mistake, and returns the verb that takes it back.</summary>
    public static async Task<string[]> UndoOfAsync(Func<Task> mistake)
    {
        string since = Now();
        await mistake();
        return ["undo", "--since", since, "--until", Now()];
    }

    public async Task InitializeAsync() => Cluster = await TestCluster.StartAsync(1, $$"""
        cluster.shards = 2
        cluster.archive { url = "{{_folder.Path.Replace('\\', '/')}}", rpo-target = 200ms }
        """);

    public async Task DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _folder.Dispose();
        _previews.Dispose();
    }

    /// <summary>The option with which the console passes a conflict of its preview.</summary>
    internal string Keeping(string item)
    {
        var conflicts = new ConflictSet();
        conflicts.Add(item);
        string file = Path.Combine(_previews.Path, $"{Guid.NewGuid():N}");
        File.WriteAllBytes(file, conflicts.ToBytes());
        return $"--keep-conflicts={file}";
    }

    /// <summary>Returns the listed items, each as its state and its name.</summary>
    internal async Task<Listed> RunAsync(params string[] words)
    {
        using var verb = Start(words, Node.Endpoint);
        int code = await verb.ExitCodeAsync();
        var lines = verb.Output.Select(line => JsonElement.Parse(line)).Where(line => line.TryGetProperty("state", out _));
        string[] items = [.. lines.Select(line => $"{line.GetProperty("state")} {line.GetProperty("item")}").Order(StringComparer.Ordinal)];
        return new(code, items, string.Join('\n', verb.Output.Concat(verb.Errors)));
    }

    /// <summary>The commits of a bucket that the archive has, oldest first.</summary>
    internal async Task<List<(long Time, long Record, string Text)>> FindCommitsAsync(string bucket, string since)
    {
        string[] words = ["archive", "find", "--bucket", bucket, "--since", since, "--from", _folder.Path, "--json"];
        using var verb = NodeProcess.Start(_log, words);
        if (await verb.ExitCodeAsync() != 0) return [];
        return
        [
            .. from commit in JsonElement.Parse(string.Concat(verb.Output)).GetProperty("commits").EnumerateArray()
            select (commit.GetProperty("time").GetInt64(), commit.GetProperty("lsn").GetInt64(), $"{commit.GetProperty("text")}"),
        ];
    }

    /// <summary>Holds the verb when it has sent that text so often, and then kills it or lets it go on.</summary>
    /// <param name="meanwhile">Null to kill it.</param>
    internal async Task<string> InterruptAsync(string[] words, int port, string text, int times, Func<Task>? meanwhile = null)
    {
        using var relay = new TrippingRelay(port, text, times);
        using var verb = Start(words, relay.Endpoint);
        var exit = verb.ExitCodeAsync();
        Assert.True(await Task.WhenAny(relay.Tripped, exit) == relay.Tripped, $"the verb has not sent {text}:\n{_log.Tail()}");
        await (meanwhile?.Invoke() ?? verb.KillAsync());
        relay.Release();
        await exit;
        return string.Join('\n', verb.Output.Concat(verb.Errors));
    }

    private NodeProcess Start(string[] words, string into) =>
        NodeProcess.Start(_log, ["archive", .. words, "--from", _folder.Path, "--into", into, "--json"]);

    internal sealed record Listed(int Code, string[] Items, string Text)
    {
        public string[] Conflicts => Array.FindAll(Items, item => item.StartsWith("conflict ", StringComparison.Ordinal));

        public void Is(int code, params string[] items) =>
            Assert.True(Code == code && Items.SequenceEqual(items.Order(StringComparer.Ordinal)), $"exit code {Code}:\n{Text}");
    }
}
