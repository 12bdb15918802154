using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Clients;

/// <summary>The applications that write to the cluster, and the haproxy through which two of them reach it.</summary>
internal sealed class Shops : IDisposable
{
    /// <summary>StackExchange.Redis with its default options.</summary>
    public const string ByDefault = "redis-default";

    /// <summary>The kind with subscriptions. It is always of this build, and its subscriptions wait for the raise.</summary>
    public const string Views = "views";

    private const string Balanced = "-balanced";

    private readonly Site _site;
    private readonly Fleet _fleet;
    private NodeProcess? _balancer;
    private bool _usesThisBuild;

    /// <param name="isLight">Only one lane each for keys, rows and documents.</param>
    public Shops(Site site, Fleet fleet, bool isLight)
    {
        _site = site;
        _fleet = fleet;
        (string Name, string Kind, int Lanes)[] all =
        [
            ("redis", "redis", 2), ("redis" + Balanced, "redis", 2), (ByDefault, "redis", 1), ("plain" + Balanced, "plain", 6),
            ("sql-1", "sql", 4), ("sql-2", "sql", 4), ("documents", "documents", 2), ("journal", "journal", 2),
            ("views-1", Views, 1), ("views-2", Views, 1),
        ];
        if (isLight) all = [("redis", "redis", 1), ("sql-1", "sql", 1), ("documents", "documents", 1)];
        var ledgers = all.Select(one => one.Kind).Distinct().ToDictionary(kind => kind, _ => new Ledger());
        All = [.. all.Select(one => new Application(one.Name, one.Kind, one.Lanes, ledgers[one.Kind], site.Applications))];
        foreach (var application in All) application.IsOfLastRelease = fleet.RunsLastRelease && application.Kind != Views;
    }

    public Application[] All { get; }

    public Application this[string name] => All.Single(application => application.Name == name);

    public async Task StartAsync()
    {
        StartBalancer();
        foreach (var application in All.Where(IsBalanced)) application.Start([Site.BalancerName], _site.Authority);
        await DeployAsync();
        await Task.WhenAll(All.Select(application => application.WorksAsync()));
    }

    /// <summary>After a change of the authority's file.</summary>
    public async Task StartAgainAsync()
    {
        _balancer?.Dispose();
        StartBalancer();
        foreach (var application in All) application.Restart();
        await Task.WhenAll(All.Select(application => application.WorksAsync()));
    }

    /// <summary>At the next deployment. The balanced ones and one instance of EF Core keep the libraries that they have.</summary>
    public void UseThisBuild() => _usesThisBuild = true;

    /// <summary>Starts each application again that names a node which is gone, or that gets this build. The others keep running.</summary>
    public async Task DeployAsync()
    {
        string[] members = [.. _fleet.Members.Select(member => member.Name)];
        Application[] updated = [.. All.Where(one => _usesThisBuild && one.IsOfLastRelease && !IsBalanced(one) && one.Name != "sql-2")];
        foreach (var application in updated) application.IsOfLastRelease = false;
        var misdirected = All.Where(one => !IsBalanced(one) && (one.Hosts is [] || one.Hosts.Except(members).Any()));
        Application[] outdated = [.. misdirected.Union(updated)];
        foreach (var application in outdated) application.Start(members, _site.Authority);
        await Task.WhenAll(outdated.Select(application => application.WorksAsync()));
    }

    public void Dispose()
    {
        foreach (var application in All) application.Dispose();
        _balancer?.Dispose();
        _balancer = null;
    }

    private static bool IsBalanced(Application application) => application.Name.EndsWith(Balanced, StringComparison.Ordinal);

    /// <summary>It passes TLS through, and routes by the probe that docs/operations/monitoring.md names for that.</summary>
    private void StartBalancer()
    {
        if (!All.Any(IsBalanced)) return;
        File.WriteAllLines(Path.Combine(_site.Balancer.Home, "haproxy.cfg"),
        [
            "global", "  maxconn 500", "  nbthread 1",
            "listen clients", "  mode tcp", $"  bind {_site.Balancer.Address}:{Administrator.RespPort}", "  balance leastconn",
            "  timeout connect 2s", "  timeout client 1h", "  timeout server 1h", "  option redispatch",
            "  option httpchk GET /health/serving",
            .. _site.Servers.Select(server => $"  server {server.Name} {server.Machine.Address}:{Administrator.RespPort} "
                + $"check port {Administrator.HttpPort} check-ssl ca-file {_site.Authority}"),
        ]);
        _balancer = _site.Balancer.Start(["haproxy", "-db", "-f", "haproxy.cfg"]);
    }
}
