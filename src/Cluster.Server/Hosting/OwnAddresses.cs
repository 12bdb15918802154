using Cluster.Server.Hosting.Network;
using Cluster.Server.Http.Documents;
using Cluster.Server.Settings;

namespace Cluster.Server.Hosting;

/// <summary>Where a node can be reached. A port that the system chooses is known only once the node listens.</summary>
internal sealed class OwnAddresses(ClusterSettings settings)
{
    /// <summary>Null until the node listens. The addresses need it.</summary>
    public Listeners? Listeners { get; set; }

    /// <summary>The address that is advertised to clients.</summary>
    public string Resp => $"{(settings.RespAnnounced.Host.Length > 0 ? settings.RespAnnounced.Host : settings.Resp.Host)}:{RespPort}";

    public string Http => $"{settings.Http.Host}:{Listeners!.HttpPort}";

    /// <summary>A peer given "0.0.0.0" would connect to itself.</summary>
    public string AnnouncedHttp => settings.Http.Host is "0.0.0.0" or "::" ? $"{settings.Remoting.Host}:{Listeners!.HttpPort}" : Http;

    private int RespPort => settings.RespAnnounced.Port > 0 ? settings.RespAnnounced.Port : Listeners!.RespPort;

    /// <summary>The address that the Redis port is bound to.</summary>
    public (string Host, int Port) Bound() => (settings.Resp.Host, Listeners?.RespPort ?? settings.Resp.Port);

    /// <summary>Null until the node listens.</summary>
    public PortsDocument? Document(Guid cluster, bool offersHttps) =>
        Listeners is null ? null : new(cluster, RespPort, settings.RespTls, Listeners.HttpPort, offersHttps, settings.HttpRequireTls);
}
