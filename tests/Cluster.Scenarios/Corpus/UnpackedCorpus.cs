using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Corpus;

/// <summary>A corpus in a temporary folder. It runs this build there, because the corpus's files have relative paths.</summary>
internal sealed class UnpackedCorpus : IDisposable
{
    private const string Extension = ".tar.br";

    private static readonly string Fixtures = Repository.Path("tests", "fixtures", "corpus");

    private readonly Folder _folder = new();
    private readonly List<NodeProcess> _processes = [];
    private readonly Dictionary<string, NodeLog> _logs = [];

    public UnpackedCorpus(string name)
    {
        using (var packed = new BrotliStream(File.OpenRead(Path.Join(Fixtures, name + Extension)), CompressionMode.Decompress))
            TarFile.ExtractToDirectory(packed, _folder.Path, overwriteFiles: false);
        Expected = JsonSerializer.Deserialize<Expected>(File.ReadAllText(PathOf("expected.json")), JsonSerializerOptions.Web)!;
    }

    /// <summary>Each is a release and the verb that ran its nodes, such as 0.6.0-start.</summary>
    public static string[] Names { get; } =
        [.. Directory.GetFiles(Fixtures, "*" + Extension).Select(file => Path.GetFileName(file)[..^Extension.Length]).Order()];

    public Expected Expected { get; }

    public static Version ReleaseOf(string name) => Version.Parse(name.Split('-')[0]);

    public string PathOf(string file) => Path.Join(_folder.Path, file);

    /// <summary>Starts the three nodes with their old command lines, but on free ports.</summary>
    public Task<CorpusNode[]> StartClusterAsync(CorpusNode[]? earlier = null)
    {
        var nodes = earlier ?? [.. Expected.Lines.Select((line, i) => new CorpusNode(this, $"node-{i + 1}", line))];
        string scheme = Expected.Authority is null ? "akka.tcp" : "akka.ssl.tcp";
        string seeds = string.Join(", ", nodes.Select(node => $"\"{scheme}://cluster@127.0.0.1:{node.RemotingPort}\""));
        return Task.WhenAll(nodes.Select(node => node.StartAsync("-D", $"akka.cluster.seed-nodes=[{seeds}]")));
    }

    /// <summary>Starts the first node of a restored cluster, with the users' files and the authority of the old one.</summary>
    public Task<CorpusNode> StartRestoredAsync(string folder)
    {
        // Release 0.5.0 kept the authority's key only on the nodes.
        string authority = File.Exists(PathOf("node-1/keep/authority.key")) ? "node-1/keep" : "node-1/start";
        string[] tls = Expected.Authority is null ? [] : ["--listen", "127.0.0.1", "--authority", authority];
        return new CorpusNode(this, folder, ["--config", "common.conf", "--data", folder, .. tls]).StartAsync();
    }

    public Task<string[]> ArchiveAsync(string verb, params string[] options)
    {
        string[] identity = Expected.Identity is null ? [] : ["--identity", Expected.Identity];
        return RunAsync(["archive", verb, "--from", "archive", .. identity, .. options]);
    }

    /// <summary>Waits until the archive has all writes so far.</summary>
    public Task ArchiveReachesNowAsync()
    {
        string[] identity = Expected.Identity is null ? [] : ["--identity", Expected.Identity];
        string[] line = ["archive", "restore", "--from", "archive", .. identity, "--time", $"{DateTime.UtcNow:O}", "--dry-run"];
        return Poll.UntilAsync("this moment is archived", async () =>
        {
            var process = Start("verbs", NodeProcess.DefaultProgram, line);
            return await process.ExitCodeAsync() == 0 ? null : string.Join('\n', process.Errors);
        }, Poll.ByProcess);
    }

    /// <summary>Runs a verb that must succeed.</summary>
    public Task<string[]> RunAsync(params string[] arguments) => RunProgramAsync(NodeProcess.DefaultProgram, arguments);

    public async Task<string[]> RunProgramAsync(string program, params string[] arguments)
    {
        var process = Start("verbs", program, arguments);
        int code = await process.ExitCodeAsync();
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: {string.Join('\n', process.Output.Concat(process.Errors))}");
        return process.Output;
    }

    public NodeProcess Start(string logName, string program, IEnumerable<string> arguments)
    {
        _logs.TryAdd(logName, new(logName));
        var process = NodeProcess.Start(
            _logs[logName], null, "/usr/bin/env", ["-C", _folder.Path, program, .. arguments], ("XDG_DATA_HOME", PathOf("home")));
        _processes.Add(process);
        return process;
    }

    public string Logs() => string.Join("\n\n", _logs.Values.Select(log => log.Tail()));

    public void Dispose()
    {
        foreach (var process in _processes) process.Dispose();
        _folder.Dispose();
    }
}
