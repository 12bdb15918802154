namespace Cluster.Scenarios.Harness;

/// <summary>
/// Nodes on separate hosts of a network that can be partitioned. The last node's disk can hang or fill up. Settings are the defaults unless
/// overridden. The nodes alternate between two regions.
/// </summary>
internal sealed class FaultyCluster : NodeGroup
{
    private const int RespPort = 7379, HttpPort = 8379, RemotingPort = 4053;

    /// <summary>Several times the size of the log files and the reserve.</summary>
    private const long DiskBytes = 3L << 30;

    private readonly Folder _folder = new();

    public FaultyCluster(int nodes, params string[] definitions)
        : this(nodes, readers: 0, definitions)
    {
    }

    /// <param name="readers">So many of the nodes are readers, the last ones.</param>
    public FaultyCluster(int nodes, int readers, params string[] definitions)
    {
        Network = new Network(nodes);
        string seeds = string.Join(
            ", ", Enumerable.Range(0, nodes).Select(place => $"\"akka.tcp://cluster@{Network[place].Address}:{RemotingPort}\""));
        Disk = new SmallDisk(FolderOf(nodes - 1), DiskBytes);
        All = [.. Enumerable.Range(0, nodes).Select(place => new Member(
            Network[place], $"node-{place + 1}", place == nodes - 1 ? Path.Combine(Disk.Folder, "data") : FolderOf(place), RemotingPort,
            [
                $"akka.cluster.seed-nodes=[{seeds}]", $"cluster.bootstrap-expect={nodes - readers}", $"cluster.region=r{place % 2}",
                .. place < nodes - readers ? [] : (string[])["cluster.role=reader"], .. definitions,
            ],
            RespPort, HttpPort))];
    }

    public Network Network { get; }

    public SmallDisk Disk { get; }

    public Member OnDisk => All[^1];

    public int PlaceOf(Member node) => Array.IndexOf(All, node);

    public int[] PlacesExcept(params int[] places) => [.. Enumerable.Range(0, All.Length).Except(places)];

    /// <summary>Keeps the data folders and complete logs after the run.</summary>
    /// <returns>The folder that contains them.</returns>
    public string Keep()
    {
        _folder.Keep = true;
        foreach (var node in All) node.Log.WriteTo(Path.Combine(_folder.Path, node.Name + ".log"));
        return _folder.Path;
    }

    /// <summary>Ends all faults and restarts missing nodes. It does not wait for recovery.</summary>
    public async Task EndFaultsAsync()
    {
        Disk.Thaw();
        Disk.Empty();
        Network.Heal();
        foreach (var node in All)
            if (node.Process is { Runs: true, IsStopped: true } stopped) stopped.Send(Signal.Continue);
        await Task.WhenAll(All.Where(node => node.IsMissing).Select(async node =>
        {
            await node.Process!.ExitCodeAsync();
            await node.StartAsync();
        }));
        foreach (var node in All)
            if (!node.Runs)
                throw new InvalidOperationException($"{node.Name} ended by itself: {string.Join('\n', node.Process!.Errors.TakeLast(5))}");
    }

    public override void Dispose()
    {
        Disk.Thaw(); // a process cannot exit while its disk is frozen
        base.Dispose();
        if (_folder.Keep) Shell.Try("cp", "-r", Path.Combine(Disk.Folder, "data"), Path.Combine(_folder.Path, "data-of-" + OnDisk.Name));
        Disk.Dispose();
        Network.Dispose();
        _folder.Dispose();
    }

    private string FolderOf(int place) => Path.Combine(_folder.Path, $"node-{place + 1}");
}
