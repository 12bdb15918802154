using ClusterConnections;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>A cluster whose nodes are processes on this machine.</summary>
public sealed class ClusterResource : Resource, IResourceWithConnectionString
{
    internal ClusterResource(string name, string dataDirectory, IReadOnlyList<ExecutableResource> nodes) : base(name) =>
        (DataDirectory, Nodes) = (dataDirectory, nodes);

    /// <summary>Each has the endpoints "redis", "http" and "remoting".</summary>
    public IReadOnlyList<ExecutableResource> Nodes { get; }

    /// <summary>Holds one folder for each node.</summary>
    public string DataDirectory { get; internal set; }

    /// <summary>For StackExchange.Redis, and so for Aspire's Redis clients. It has all nodes and the recommended timeouts.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        ReferenceExpression.Create($"{Addresses("redis")},{RecommendedConnection.StackExchangeOptions}");

    /// <summary>The nodes' HTTP ports as HOST:PORT, separated by commas. SQL and buckets are served there.</summary>
    public ReferenceExpression HttpAddresses => Addresses("http");

    /// <summary>For a ClusterClient. WithClusterClient passes it to a project.</summary>
    public ReferenceExpression ClientConnectionString
    {
        get
        {
            var text = new ReferenceExpressionBuilder();
            foreach (var node in Nodes)
            {
                text.AppendLiteral(text.IsEmpty ? "Hosts=" : ",");
                var (redis, http) = (node.GetEndpoint("redis"), node.GetEndpoint("http"));
                text.Append($"{redis.Property(EndpointProperty.IPV4Host)}:{redis.Property(EndpointProperty.Port)}");
                text.Append($":{http.Property(EndpointProperty.Port)}");
            }

            return text.Build();
        }
    }

    internal Dictionary<string, string> Settings { get; } = [];

    private ReferenceExpression Addresses(string endpoint)
    {
        var list = new ReferenceExpressionBuilder();
        foreach (var node in Nodes)
        {
            if (!list.IsEmpty) list.AppendLiteral(",");
            var address = node.GetEndpoint(endpoint);
            list.Append($"{address.Property(EndpointProperty.IPV4Host)}:{address.Property(EndpointProperty.Port)}");
        }

        return list.Build();
    }
}
