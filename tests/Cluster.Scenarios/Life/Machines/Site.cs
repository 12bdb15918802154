using System.Net.NetworkInformation;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>The machines of one life, their network, and the archive: a folder that they all have mounted, or a store.</summary>
internal sealed class Site : IDisposable
{
    /// <summary>Every node's certificate has this name, so clients reach the balancer by it.</summary>
    public const string BalancerName = "cluster.internal";

    private const int ServerCount = 7;

    private readonly Folder _folder;
    private readonly Machine[] _all;

    public Site(bool fakesClocks, bool hasStore = false)
    {
        RequireOwnNetwork();
        string[] others = ["neighbour", "apps", BalancerName, "laptop", "spare"];
        string[] names = [.. Enumerable.Range(1, ServerCount).Select(number => $"db{number}"), .. others];
        Network = new Network(names.Length);
        _folder = new Folder();
        Store = hasStore ? new Store(Network.OwnAddress) : null;
        Archive = Store?.UrlOf("shop") ?? Directory.CreateDirectory(In("archive")).FullName;
        Build = new ProgramLink(In("programs"), NodeProcess.DefaultProgram);
        File.WriteAllLines(In("hosts"), ["127.0.0.1 localhost", .. names.Select((name, place) => $"{Network[place].Address} {name}")]);

        // A restore is tried as if all servers were lost: the spare machine has their names, and reaches none of them.
        File.WriteAllLines(In("spare-hosts"), ["127.0.0.1 localhost", $"{Network[names.Length - 1].Address} {string.Join(' ', names)}"]);
        _all = [.. names.Select((name, place) =>
            new Machine(name, place, Network[place], In("machines"), In(name == "spare" ? "spare-hosts" : "hosts")))];
        Servers = [.. _all[..ServerCount].Select(machine => new NodeMachine(machine, fakesClocks) { StoreKey = Store?.KeyInUse })];
    }

    public Network Network { get; }

    public NodeMachine[] Servers { get; }

    /// <summary>The link through which all machines run the build under test.</summary>
    public ProgramLink Build { get; }

    /// <summary>For a second cluster.</summary>
    public Machine Neighbour => _all[^5];

    public Machine Applications => _all[^4];

    public Machine Balancer => _all[^3];

    public Machine Laptop => _all[^2];

    public Machine Spare => _all[^1];

    public Store? Store { get; }

    /// <summary>The present value of archive.url.</summary>
    public string Archive { get; set; }

    /// <summary>A folder for the operator's other files, which all machines see.</summary>
    public string Desk => In("desk");

    /// <summary>What the operator has taken from the first node.</summary>
    public string Keep => In("keep");

    public string Authority => Path.Combine(Keep, "authority.pem");

    /// <summary>Keeps the logs, the archive and the data folders after the run. Returns where they are.</summary>
    public string KeepFiles()
    {
        _folder.Keep = true;
        return _folder.Path;
    }

    public void Dispose()
    {
        foreach (var server in Servers) server.Dispose(keepsData: _folder.Keep);
        if (_folder.Keep)
            foreach (var machine in _all) machine.Log.WriteTo(In($"{machine.Name}.log"));
        Store?.Dispose();
        Network.Dispose();
        _folder.Dispose();
    }

    /// <summary>The machines have addresses outside loopback, which must not meet a real network.</summary>
    private static void RequireOwnNetwork()
    {
        var foreign = NetworkInterface.GetAllNetworkInterfaces().FirstOrDefault(link =>
            link.Name != "lo" && !link.Name.StartsWith("scen", StringComparison.Ordinal)
            && link.GetIPProperties().UnicastAddresses.Count > 0);
        if (foreign is not null)
            throw new InvalidOperationException($"this network has the link {foreign.Name}: run the life in a namespace, by .ci/life");
    }

    private string In(string name) => Path.Combine(_folder.Path, name);
}
