using System.Collections.Concurrent;
using Cluster.Server.Settings;

namespace Cluster.TestKit;

/// <summary>A node of a <see cref="TestCluster"/>: a process that keeps its folder and its ports. Do one thing to it at a time.</summary>
public sealed class TestNode
{
    private const int PortCount = 4;

    private readonly ConcurrentQueue<string> _log = new();
    private readonly int _clientPort = Ports.TakeRange(PortCount);
    private readonly string _folder;
    private readonly Switchboard _switchboard;
    private readonly RemotingRelay _relay;
    private string[] _files = [];
    private NodeProcess? _process;

    internal TestNode(string name, string folder, Switchboard switchboard)
    {
        (Name, _folder, _switchboard) = (name, folder, switchboard);
        _relay = new RemotingRelay(switchboard, RelayPort, RemotingPort);
    }

    public string Name { get; }

    /// <summary>HOST:PORT for Redis clients and the journal.</summary>
    public string Endpoint => $"127.0.0.1:{_clientPort}";

    /// <summary>For SQL, buckets and the console.</summary>
    public Uri HttpAddress => new($"http://127.0.0.1:{_clientPort + 1}");

    /// <summary>It was started, and has not been killed or stopped since.</summary>
    public bool IsRunning => _process is not null;

    public bool IsCutOff => _switchboard.IsCutOff(RelayPort);

    /// <summary>What it has logged in all its runs.</summary>
    public IReadOnlyList<string> Log => [.. _log];

    internal string SeedAddress => $"akka.tcp://cluster@127.0.0.1:{RelayPort}";

    private int RelayPort => _clientPort + 2;

    private int RemotingPort => _clientPort + 3;

    /// <summary>Ends it at once, without a handover, as a crash does.</summary>
    public async Task KillAsync()
    {
        using var process = Take();
        await process.KillAsync().ConfigureAwait(false);
    }

    /// <summary>Ends it as SIGTERM does: it hands over its shards first.</summary>
    public async Task StopAsync()
    {
        using var process = Take();
        await process.AskAsync(NodeProgram.Stop).ConfigureAwait(false);
        await process.WaitForExitAsync().ConfigureAwait(false);
    }

    /// <summary>Starts it again on its folder. <see cref="TestCluster.WaitUntilHealthyAsync"/> waits until it has caught up.</summary>
    public void Start()
    {
        if (IsRunning) throw new InvalidOperationException($"{Name} is running.");
        _process = new NodeProcess(_files, _log.Enqueue);
    }

    /// <summary>From now on nothing passes between it and the other nodes. Clients still reach it.</summary>
    /// <exception cref="NotSupportedException">The nodes use TLS among themselves.</exception>
    public void CutOff() => _switchboard.CutOff(RelayPort);

    /// <summary>Ends <see cref="CutOff"/>.</summary>
    public void Heal() => _switchboard.Heal(RelayPort);

    /// <param name="shared">HOCON files. The node's own values override them.</param>
    internal void Configure(string[] shared)
    {
        _files = [.. shared, _folder + ".conf"];
        File.WriteAllText(_files[^1], Definition.FileOf(new Dictionary<string, string>
        {
            ["cluster.node-name"] = Name,
            ["cluster.data-dir"] = _folder,
            ["cluster.resp.port"] = $"{_clientPort}",
            ["cluster.http.port"] = $"{HttpAddress.Port}",
            ["akka.remote.dot-netty.tcp.port"] = $"{RemotingPort}",
            ["akka.remote.dot-netty.tcp.public-port"] = $"{RelayPort}",
        }));
    }

    /// <summary>One of the roles of <see cref="NodeProgram"/>.</summary>
    internal async Task<string> RoleAsync()
    {
        var process = _process!;
        if (await process.AskAsync(NodeProgram.AskRole).ConfigureAwait(false) is { } role) return role;
        await process.WaitForExitAsync().ConfigureAwait(false);
        throw new InvalidOperationException($"{Name} has ended by itself:\n{LastLines()}");
    }

    internal string LastLines() => string.Join('\n', _log.TakeLast(10));

    internal async Task DisposeAsync()
    {
        if (IsRunning) await KillAsync().ConfigureAwait(false);
        _relay.Dispose();
    }

    private NodeProcess Take() =>
        Interlocked.Exchange(ref _process, null) ?? throw new InvalidOperationException($"{Name} is not running.");
}
