using Akka.Actor;
using Cluster.Actors;
using Cluster.Actors.Archive;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>A node's actors. The ActorSystem may be replaced, but their context lasts as long as the node.</summary>
internal sealed class HostedActors
{
    /// <summary>How long a clean leave may take; the data is safe without it.</summary>
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(8);

    /// <summary>The time allowed for all leadership transfers. Each transfer has its own shorter timeout.</summary>
    private static readonly TimeSpan LeadershipTransferTimeout = TimeSpan.FromSeconds(4);

    private readonly Func<Address, NodeContext> _createContext;
    private volatile IActorRef? _guardian;

    /// <param name="createContext">Gets the address of the first ActorSystem, whose port the later ones keep.</param>
    public HostedActors(LoadedSettings loaded, NodeCertificate? certificate, ILoggerFactory logs, Func<Address, NodeContext> createContext)
    {
        _createContext = createContext;
        Runner = new ActorSystemRunner(loaded.Settings, loaded.AkkaConfig, certificate, logs, Populate);
    }

    public ActorSystemRunner Runner { get; }

    /// <summary>Null until the ActorSystem runs.</summary>
    public NodeContext? Context { get; private set; }

    public async Task TransferLeadershipsAsync(ILogger log)
    {
        if (_guardian is not { } guardian || Context?.Shards is null) return;
        try
        {
            await guardian.Ask<LeadershipsTransferred>(TransferAllLeaderships.Instance, LeadershipTransferTimeout).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            log.LogWarning("not every leadership was transferred within {Seconds} s; "
                + "clients of the remaining shards wait for an election. "
                + "Run `cluster placement --at` against another node to list unreachable nodes",
                LeadershipTransferTimeout.TotalSeconds);
        }
    }

    /// <summary>Archives the present time, and leaves the cluster. The shards stay open.</summary>
    public async Task StopAsync()
    {
        if (Context is not null) await LastRecords.ArchiveAsync(Context).ConfigureAwait(false);
        await Runner.StopAsync(LeaveTimeout).ConfigureAwait(false);
    }

    private void Populate(ActorSystem system)
    {
        Context ??= _createContext(((ExtendedActorSystem)system).Provider.DefaultAddress);
        NodeExtension.Get(system).Context = Context;
        _guardian = system.ActorOf(NodeGuardian.Props(Context), NodeGuardian.Name);
    }
}
