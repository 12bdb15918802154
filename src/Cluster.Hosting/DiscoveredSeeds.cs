using System.Collections;
using System.Net;
using Akka.Actor;
using Akka.Discovery;
using Cluster.Actors.Remoting;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Hosting;

/// <summary>The configured seed nodes, and those that the application's Akka.Discovery has named last.</summary>
internal sealed class DiscoveredSeeds(ActorSystem system, ClusterOptions options, ClusterSettings settings, ILogger log)
    : IReadOnlyList<string>
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2), Patience = TimeSpan.FromSeconds(10);

    private readonly ServiceDiscovery _discovery = Discovery.Get(system).Default;
    private readonly int? _port = ushort.TryParse(options.DiscoveryPort, out ushort port) ? port : null;
    private volatile string[] _seeds = [.. settings.SeedNodes];
    private string? _problem;

    public int Count => _seeds.Length;

    public string this[int index] => _seeds[index];

    public IEnumerator<string> GetEnumerator() => _seeds.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns once there are seed nodes: without any, the node would found a cluster of its own. It then goes on.</summary>
    /// <param name="isSettled">The node reaches the others, so it needs no seeds.</param>
    public async Task StartAsync(Func<bool> isSettled, Task stop)
    {
        do await LookUpAsync();
        while (Count == 0 && await PauseAsync());
        _ = Task.Run(async () =>
        {
            while (await PauseAsync())
                if (!isSettled()) await LookUpAsync();
        });

        async Task<bool> PauseAsync() => await Task.WhenAny(stop, Task.Delay(Pause)) != stop;
    }

    private async Task LookUpAsync()
    {
        string? problem = null;
        try
        {
            var lookup = new Lookup(options.DiscoveryService, _port is null ? options.DiscoveryPort : null);
            var found = (await _discovery.Lookup(lookup, Patience).WaitAsync(Patience)).Addresses;
            if (found.Count == 0) problem = "it has no addresses";
            else _seeds = [.. settings.SeedNodes.Union(found.Select(AddressOf))];
        }
        catch (Exception e)
        {
            problem = e.Message;
        }

        if (problem is not null && problem != _problem)
            log.LogWarning("no seed nodes from the service {Service}; trying again: {Cause}", options.DiscoveryService, problem);
        _problem = problem;
    }

    /// <summary>A node answers only to its own address, so the others are written as this one is: by name or by number.</summary>
    private string AddressOf(ServiceDiscovery.ResolvedTarget target)
    {
        string host = target.Address is { } address && IPAddress.TryParse(settings.Remoting.Host, out _) ? $"{address}" : target.Host;
        return $"akka.{(settings.EnableSsl ? "ssl." : "")}tcp://{settings.Name}@{SocketTransport.CanonicalHost(host)}:"
            + (_port ?? target.Port ?? settings.Remoting.Port);
    }
}
