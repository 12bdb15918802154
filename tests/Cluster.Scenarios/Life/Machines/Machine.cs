using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>The exit code of a command, and what it printed.</summary>
internal sealed record Printed(int Code, string Output, string Errors)
{
    public string Text => $"{Output}\n{Errors}".Trim();
}

/// <summary>A host with its own network and home folder. Its processes know the others by name, and cannot see their files.</summary>
internal sealed class Machine
{
    /// <summary>`ip netns exec` gives a process its own mounts. One of them hides all homes, and the next brings one back.</summary>
    private const string Enter = """mount --bind "$0" /etc/hosts && cd "$1" && mount -t tmpfs none .. && mkdir "$1" && """
        + """mount --no-canonicalize --rbind . "$1" && cd "$1/$2" && shift 2 && exec "$@" """;

    /// <summary>All machines share a few cores, so they do not spin, and compile only the hottest code again.</summary>
    private static readonly (string, string?)[] Frugal =
        [("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"), ("DOTNET_TC_CallCountThreshold", "FFFF")];

    private readonly Host _host;
    private readonly string _hostsFile;

    /// <param name="place">Its number in the network.</param>
    /// <param name="homes">The folder with the homes of all machines.</param>
    public Machine(string name, int place, Host host, string homes, string hostsFile)
    {
        Name = name;
        Place = place;
        Home = Directory.CreateDirectory(Path.Combine(homes, name)).FullName;
        Log = new NodeLog(name);
        _host = host;
        _hostsFile = hostsFile;
    }

    public string Name { get; }

    public int Place { get; }

    public string Address => _host.Address;

    public string Home { get; }

    public NodeLog Log { get; }

    /// <summary>Where its processes run, relative to its home.</summary>
    public string WorkingFolder { get; set; } = ".";

    /// <param name="log">Null is the machine's own.</param>
    public NodeProcess Start(IEnumerable<string> command, IEnumerable<(string, string?)>? variables = null, NodeLog? log = null) =>
        NodeProcess.Start(
            log ?? Log, _host.Namespace, "sh", ["-c", Enter, _hostsFile, Home, WorkingFolder, .. command],
            [("HOME", Home), ("XDG_DATA_HOME", Path.Combine(Home, "share")), .. Frugal, .. variables ?? []]);

    public async Task<Printed> RunAsync(IEnumerable<string> command, IEnumerable<(string, string?)>? variables = null)
    {
        using var process = Start(command, variables);
        int code = await process.ExitCodeAsync();
        return new Printed(code, string.Join('\n', process.Output), string.Join('\n', process.Errors));
    }
}
