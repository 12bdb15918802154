using System.Collections.Concurrent;
using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The connections that all databases with the same nodes and trust share in a process. So their number follows the calls under way, and
/// not the tenants. None of them keeps credentials. Any thread.
/// </summary>
internal sealed class SharedConnections
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly ConcurrentDictionary<(string Nodes, object? Trust), SharedConnections> Known = [];

    private readonly NodeTrust? _trust;

    private SharedConnections(NodeTrust? trust)
    {
        _trust = trust;
        Http = new(NodeHandlers.Shared(trust, ConnectTimeout), disposeHandler: false) { Timeout = Timeout.InfiniteTimeSpan };
        var blocking = NewHandler();
        BlockingHttp = new(blocking) { Timeout = Timeout.InfiniteTimeSpan };
        BlockingChecks = ReplicaCheck.NewHttp(blocking);

        // A check is a part of its query, and gets no span of its own.
        var unseen = NodeHandlers.Create(trust, ConnectTimeout);
        unseen.ActivityHeadersPropagator = null;
        AsynchronousChecks = ReplicaCheck.NewHttp(unseen);
        Presence = new(NewHandler);
    }

    /// <summary>For asynchronous requests.</summary>
    public HttpClient Http { get; }

    /// <summary>For blocking requests without a lane.</summary>
    public HttpClient BlockingHttp { get; }

    public HttpClient BlockingChecks { get; }

    public HttpClient AsynchronousChecks { get; }

    public ConcurrentStack<LaneConnection> IdleLanes { get; } = new();

    public Presence Presence { get; }

    public static SharedConnections Of(ConnectionSettings settings)
    {
        var trust = Array.Exists(settings.Nodes, node => node.Scheme == Uri.UriSchemeHttps) ? TrustOf(settings) : null;
        string nodes = string.Join(',', settings.Nodes.Select(node => node.AbsoluteUri).Order(StringComparer.Ordinal));
        return Known.GetOrAdd((nodes, trust?.Key), _ => new(trust));
    }

    public BlockingHandler NewHandler() => new(_trust, ConnectTimeout);

    private static NodeTrust TrustOf(ConnectionSettings settings)
    {
        var trust = new NodeTrust(settings.Authority)
        {
            Alias = settings.CertificateName ?? NodeTrust.ClusterName,
            NeedsAlias = settings.CertificateName is not null,
            AuthorityAdvice = "; see Authority in the connection string",
            NameAdvice = "; see Hosts in the connection string, or Certificate Name",
        };
        return trust.IsEmpty ? throw new ArgumentException($"The Authority {settings.Authority} has no PEM certificate.") : trust;
    }
}
