using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>A machine that runs a node, with a disk and a clock that can fail.</summary>
internal sealed class NodeMachine(Machine machine, bool fakesClock)
{
    /// <summary>Several times the size of the log files and the reserve.</summary>
    private const long DiskBytes = 3L << 30;

    private readonly Dictionary<string, string?> _variables = [];
    private readonly SemaphoreSlim _claim = new(1);
    private SmallDisk? _disk;
    private WallClock? _clock;
    private string[] _line = [];

    public Machine Machine => machine;

    public string Name => machine.Name;

    public int Place => machine.Place;

    public string Program { get; private set; } = "";

    public NodeProcess? Node { get; private set; }

    public SmallDisk Disk => _disk ?? throw new InvalidOperationException($"{Name} has no node");

    public WallClock Clock => _clock ?? throw new InvalidOperationException($"the clock of {Name} is the machine's");

    public string Data => Path.Combine(Disk.Folder, "data");

    public bool HasShards => Directory.Exists(Data) && Directory.EnumerateDirectories(Data, "shard-*").Any();

    public bool Runs => Node is { Runs: true, IsStopped: false, WasEnded: false };

    /// <summary>Where the node kills itself, from its next start on.</summary>
    public string? CrashPoint
    {
        get => _variables.GetValueOrDefault("CLUSTER_CRASH_POINT");
        set => _variables["CLUSTER_CRASH_POINT"] = value;
    }

    /// <summary>The access key in the environment that its supervisor gives it, from its next start on.</summary>
    public string? StoreKey
    {
        get => _variables.GetValueOrDefault(Store.KeyVariable);
        set => _variables[Store.KeyVariable] = value;
    }

    public static bool IsReadyLine(string line) => ReadyLine.Is(line);

    /// <summary>A start that has printed `started` prints `ready` later, and counts once.</summary>
    public static int StartsIn(string[] output)
    {
        bool[] isReady = [.. output.Where(IsReadyLine).Select(line => line.StartsWith("ready ", StringComparison.Ordinal))];
        return isReady.Where((ready, i) => !ready || i == 0 || isReady[i - 1]).Count();
    }

    /// <summary>Only the holder may start, stop or pause the node. Whoever needs several takes them in the order of their places.</summary>
    public async Task<IDisposable> ClaimAsync()
    {
        await _claim.WaitAsync();
        return new Undo(() => _claim.Release());
    }

    /// <summary>Sets the line with which the node starts from now on.</summary>
    public void Install(string program, IEnumerable<string> options)
    {
        _disk ??= new SmallDisk(Path.Combine(machine.Home, "disk"), DiskBytes);
        if (fakesClock) _clock ??= new WallClock(_variables, machine.Log, Path.Combine(machine.Home, "clock"));
        machine.WorkingFolder = "disk";
        Program = program;
        _line = ["start", .. options, "--with-parent"];
    }

    /// <summary>Starts the process, and does not wait until it is ready.</summary>
    public void Launch()
    {
        Node?.Dispose();
        Node = machine.Start([Program, .. _line], _variables.Select(pair => (pair.Key, pair.Value)));
    }

    /// <summary>Like a supervisor, it tries again if the start has failed on a full disk.</summary>
    public Task StartAsync() => Poll.UntilAsync($"{Name} starts", async () =>
    {
        bool wasFull = Disk.IsFull;
        if (await TryStartAsync() is not { } failure) return null;
        return wasFull || Disk.IsFull ? failure : throw new InvalidOperationException($"{Name} does not start: {failure}");
    }, Poll.ByProcess);

    /// <summary>Returns null once the node is ready, or what it said before it ended.</summary>
    public async Task<string?> TryStartAsync()
    {
        Launch();
        var node = Node!;
        await Poll.UntilAsync($"{Name} is ready", () => !node.Runs || node.Output.Any(IsReadyLine));
        return node.Runs ? null : $"code {await node.ExitCodeAsync()}: {string.Join(' ', node.Errors.TakeLast(2))}";
    }

    public async Task StopAsync()
    {
        Node!.Send(Signal.Terminate);
        int code = await Node.ExitCodeAsync();
        if (code != 0 && !Disk.IsFull) throw new InvalidOperationException($"{Name} ended with code {code} after SIGTERM");
    }

    public Task KillAsync() => Node!.KillAsync();

    public Task<Printed> TypeAsync(params IEnumerable<string> verb) => machine.RunAsync([Program, .. verb]);

    public void LoseData()
    {
        if (Directory.Exists(Data)) Directory.Delete(Data, recursive: true);
    }

    public void Dispose(bool keepsData)
    {
        _disk?.Thaw(); // a process cannot exit while its disk is frozen
        Node?.Dispose();
        if (keepsData && _disk is not null) Shell.Try("cp", "-r", "--sparse=always", Data, Path.Combine(machine.Home, "data"));
        _disk?.Dispose();
    }
}
