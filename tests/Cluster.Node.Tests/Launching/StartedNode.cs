using System.Net;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.Server.Control.Status;
using Cluster.Server.Resources;
using Xunit;

namespace Cluster.Node.Tests.Launching;

/// <summary>A node on loopback that keeps its folder and ports through restarts, and the verbs on its machine.</summary>
internal sealed class StartedNode(string name, params string[] arguments) : IDisposable
{
    private readonly Folder _folder = new();
    private NodeProcess? _process;

    public int Port { get; } = Ports.Take();

    public int HttpPort { get; } = Ports.Take();

    public int RemotingPort { get; } = Ports.Take();

    public string DataName { get; init; } = "data";

    public string Data => Path.Combine(_folder.Path, DataName);

    public string Seed => $"akka.cluster.seed-nodes=[\"akka.tcp://cluster@127.0.0.1:{RemotingPort}\"]";

    public string Log => _process?.ErrorText ?? "";

    /// <summary>What follows the arguments at the next start.</summary>
    public string[] More { get; set; } = [];

    /// <summary>The build of the next start. Null selects the one next to the tests, which also runs the verbs.</summary>
    public string? Program { get; set; }

    public static string[] Defining(params IEnumerable<string> definitions) => [.. definitions.SelectMany(text => new[] { "-D", text })];

    public NodeProcess Launch(params (string, string)[] variables)
    {
        _process?.Dispose();
        string[] own = Defining(
            $"cluster.node-name={name}", $"cluster.resp.port={Port}", $"cluster.http.port={HttpPort}",
            $"akka.remote.dot-netty.tcp.port={RemotingPort}", "cluster.memory-limit=512MiB");
        string[] line = [.. arguments, "--data", Data, .. own, .. More];
        return _process = NodeProcess.Start(new NodeLog(line[0]), null, Program, line, [Home, .. variables]);
    }

    public async Task StartAsync(params (string, string)[] variables) => await Launch(variables).ReadyAsync();

    /// <summary>Waits for the end that a crash point has caused.</summary>
    public async Task CrashesAsync() => Assert.Equal(137, await _process!.ExitCodeAsync());

    public Task LogsAsync(string text) => Poll.UntilAsync($"{name} logs '{text}'", () => Log.Contains(text, StringComparison.Ordinal));

    /// <summary>For a node with --listen.</summary>
    /// <exception cref="IOException">A client with that file of authorities does not trust it.</exception>
    public Task<RespClient> DialAsync(string authorityFile)
    {
        var policy = Actors.Remoting.RemotingTls.PolicyOf(new NodeAuthority(File.ReadAllText(authorityFile), key: null).Roots());
        return RespClient.ConnectAsync(
            new(IPAddress.Loopback, Port), new() { TargetHost = "localhost", CertificateChainPolicy = policy }, RespClient.ReplyTimeout);
    }

    public async Task StopAsync()
    {
        _process!.Send(Signal.Terminate);
        Assert.Equal(0, await _process.ExitCodeAsync());
    }

    public async Task RefusesAsync(string cause, params string[] more)
    {
        (var before, More) = (More, more);
        int code = await Launch().ExitCodeAsync();
        More = before;
        Assert.True(code == 2 && Log.Contains(cause, StringComparison.Ordinal), $"code {code}: {Log}");
    }

    /// <summary>With --listen the verb finds the node by itself.</summary>
    public async Task<(int Code, string Output)> TryVerbAsync(params string[] words)
    {
        using var verb = LaunchVerb(words);
        string output = await verb.RestAsync();
        int code = await verb.ExitCodeAsync();
        VerbErrors = verb.ErrorText;
        return (code, code == 2 ? verb.ErrorText : output);
    }

    /// <summary>Kills the verb once it has printed that line.</summary>
    public async Task InterruptVerbAsync(string line, params string[] words)
    {
        using var verb = LaunchVerb(words);
        Assert.Equal(line, await verb.LineAsync());
        verb.Send(Signal.Kill);
    }

    /// <summary>Sends SIGINT once the verb has printed that line.</summary>
    public async Task<(int Code, string Errors)> PressCtrlCAsync(string line, params string[] words)
    {
        using var verb = LaunchVerb(words);
        string? printed;
        do printed = await verb.LineAsync();
        while (printed?.Contains(": waiting: ", StringComparison.Ordinal) == true); // A slow step says what it waits for.
        Assert.Equal(line, printed);
        verb.Send(Signal.Interrupt);
        await verb.RestAsync();
        return (await verb.ExitCodeAsync(), verb.ErrorText);
    }

    /// <summary>They override the others in the environment of each verb.</summary>
    public (string, string)[] VerbVariables { get; set; } = [];

    /// <summary>What the last verb has written to stderr.</summary>
    public string VerbErrors { get; private set; } = "";

    public async Task VerbRefusesAsync(string cause, params string[] words)
    {
        var (code, output) = await TryVerbAsync(words);
        Assert.True(code == 2 && output.Contains(cause, StringComparison.Ordinal), $"{string.Join(' ', words)}: code {code}: {output}");
    }

    /// <summary>For verbs and commands.</summary>
    public string Password { get; set; } = "";

    public async Task<string> VerbAsync(params string[] words)
    {
        var (code, output) = await TryVerbAsync(words);
        Assert.True(code == 0, $"{string.Join(' ', words)}: code {code}: {output}");
        return output.Trim();
    }

    /// <summary>Waits for a status that the condition holds for.</summary>
    public async Task<ClusterStatus> StatusAsync(Func<ClusterStatus, bool> holds)
    {
        ClusterStatus? status = null;
        await Poll.UntilAsync("the status has settled", async () =>
        {
            var (code, output) = await TryVerbAsync("status", "--json");
            status = code == 2 ? null : ApiJson.Read<ClusterStatus>(System.Text.Encoding.UTF8.GetBytes(output));
            return status is not null && holds(status) ? null : output;
        }, Poll.Seldom);
        return status!;
    }

    public async Task<string> CallAsync(params string[] command)
    {
        using var client = RespClient.Connect(Port);
        if (Password.Length > 0) await client.CallAsync("AUTH", Password);
        return $"{await client.AnswerAsync(command)}";
    }

    public void Dispose()
    {
        _process?.Dispose();
        _folder.Dispose();
    }

    private (string, string) Home => ("XDG_DATA_HOME", _folder.Path);

    private NodeProcess LaunchVerb(string[] words)
    {
        string[] at = arguments.Contains("--listen") ? [] : ["--at", $"127.0.0.1:{Port}"];
        return NodeProcess.Start([.. words, .. at], [Home, ("CLUSTER_PASSWORD", Password), .. VerbVariables]);
    }
}
