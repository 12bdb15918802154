namespace Cluster.Scenarios.Harness;

/// <summary>Three nodes that form one cluster together, on free ports.</summary>
internal sealed class ThreeNodes : NodeGroup
{
    /// <summary>Shorter than the default, to reveal a lost majority sooner, but longer than an election.</summary>
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(4);

    /// <summary>
    /// The short form exceeds the default, so that an overloaded machine is not mistaken for a dead leader. bench/failover measures
    /// failover with the default settings.
    /// </summary>
    private static readonly string ElectionTimeout = $"cluster.election-timeout={(Scale.Long ? 750 : 1000)}ms";

    private static readonly string[] Patience = ["cluster.election-timeout=5s", "cluster.write-timeout=30s", "cluster.down-after=60s"];

    private readonly Folder _folder = new();
    private readonly string[] _common;

    /// <param name="definitions">Additional settings for all three nodes.</param>
    public ThreeNodes(params string[] definitions)
        : this(seeds: 3, definitions)
    {
    }

    /// <param name="seeds">How many of the nodes are seed nodes.</param>
    public ThreeNodes(int seeds, params string[] definitions)
        : this("akka.tcp", seeds, definitions)
    {
    }

    private ThreeNodes(string scheme, int seeds, string[] definitions)
    {
        int[] remoting = [Ports.Take(), Ports.Take(), Ports.Take()];
        var addresses = remoting[..seeds].Select(port => $"\"{scheme}://cluster@127.0.0.1:{port}\"");
        SeedNodes = $"akka.cluster.seed-nodes=[{string.Join(", ", addresses)}]";
        _common =
        [
            SeedNodes, "cluster.bootstrap-expect=3", ElectionTimeout, $"cluster.write-timeout={WriteTimeout.TotalSeconds}s",
            $"cluster.down-after={Scale.DownAfter.TotalSeconds}s",
            .. definitions,
        ];
        All = [.. remoting.Select((port, i) => new Member($"node-{i + 1}", Path.Combine(_folder.Path, $"node-{i + 1}"), port, _common))];
    }

    /// <summary>As a -D definition.</summary>
    public string SeedNodes { get; }

    /// <summary>For a scenario without faults: no pause of a busy machine causes an election, a failed write or a removed member.</summary>
    public static ThreeNodes Patient(params string[] definitions) => new([.. Patience, .. definitions]);

    /// <summary>The definitions must give the nodes certificates. The waits of <see cref="NodeGroup"/> speak no TLS.</summary>
    public static ThreeNodes WithTls(params string[] definitions) => new("akka.ssl.tcp", seeds: 3, [.. Patience, .. definitions]);

    /// <summary>A reader with the settings of the three. It is not one of <see cref="NodeGroup.All"/>.</summary>
    public Member Reader(string name, params string[] definitions) =>
        new(name, Path.Combine(_folder.Path, name), 0, [.. _common, "cluster.role=reader", .. definitions]);

    public WriteLoad Load(string prefix) => new(All.Select(node => node.RespPort), prefix);

    public override void Dispose()
    {
        base.Dispose();
        _folder.Dispose();
    }
}
