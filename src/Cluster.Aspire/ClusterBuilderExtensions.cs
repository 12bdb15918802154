using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting;

/// <summary>Adds Cluster to an AppHost.</summary>
public static class ClusterBuilderExtensions
{
    /// <summary>Runs nodes as processes on loopback. To clients they act like one Redis. Their data stays in data/NAME.</summary>
    /// <param name="name">The name of the connection string. The nodes are NAME-1, NAME-2 and so on.</param>
    /// <param name="nodes">From 1 to 9. Three survive the loss of one.</param>
    /// <param name="port">The first node's port for Redis clients. The others take the next ones. By default Aspire chooses.</param>
    public static IResourceBuilder<ClusterResource> AddCluster(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int nodes = 1, int? port = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, 9);
        if (builder.ExecutionContext.IsPublishMode)
            throw new DistributedApplicationException($"AddCluster runs local nodes. To publish, use AddConnectionString(\"{name}\").");

        string folder = builder.AppHostDirectory;
        var processes = Enumerable.Range(1, nodes).Select(number => new ExecutableResource($"{name}-{number}", "dotnet", folder));
        var cluster = new ClusterResource(name, Path.Combine(folder, "data", name), [.. processes]);
        var state = new ClusterState(cluster);
        var added = builder.AddResource(cluster)
            .WithInitialState(new() { ResourceType = "Cluster", State = KnownResourceStates.Starting, Properties = [] })
            .WithHealthCheck($"{name}-majority")
            .OnInitializeResource((_, start, cancellation) => state.FollowAsync(start, cancellation));
        builder.Services.AddHealthChecks().AddCheck($"{name}-majority", state);
        builder.Eventing.Subscribe<BeforeStartEvent>((_, _) => RefuseFewerNodes(cluster));
        for (int index = 0; index < nodes; index++) AddNode(builder, cluster, index, port + index);
        return added;
    }

    /// <summary>Keeps the nodes' folders in this one. A relative path starts at the AppHost's folder.</summary>
    public static IResourceBuilder<ClusterResource> WithDataDirectory(this IResourceBuilder<ClusterResource> cluster, string path)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        cluster.Resource.DataDirectory = Path.GetFullPath(path, cluster.ApplicationBuilder.AppHostDirectory);
        return cluster;
    }

    /// <summary>Sets a key of reference.conf on all nodes, as -D does on the command line.</summary>
    public static IResourceBuilder<ClusterResource> WithSetting(this IResourceBuilder<ClusterResource> cluster, string key, string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (NodeArguments.OwnKeys.Contains(key.Trim())) throw new ArgumentException($"AddCluster sets {key} itself.", nameof(key));
        cluster.Resource.Settings[key] = value;
        return cluster;
    }

    /// <summary>Gives a project the connection string for AddClusterClient. WithReference gives the one for Redis clients.</summary>
    /// <param name="connectionName">By default the cluster's name.</param>
    public static IResourceBuilder<T> WithClusterClient<T>(
        this IResourceBuilder<T> project, IResourceBuilder<ClusterResource> cluster, string? connectionName = null)
        where T : IResourceWithEnvironment => project
        .WithEnvironment($"ConnectionStrings__{connectionName ?? cluster.Resource.Name}", cluster.Resource.ClientConnectionString)
        .WithReferenceRelationship(cluster);

    /// <summary>No endpoint has a proxy: nodes announce their own ports, and a client has to see that a node is down.</summary>
    private static void AddNode(IDistributedApplicationBuilder builder, ClusterResource cluster, int index, int? port) => builder
        .AddResource(cluster.Nodes[index])
        .WithParentRelationship(cluster)
        .WithEndpoint(port, name: "redis", isProxied: false)
        .WithEndpoint(name: "remoting", isProxied: false)
        .WithHttpEndpoint(name: "http", isProxied: false)
        .WithHttpHealthCheck("/health/ready")
        .WithUrlForEndpoint("http", url => url.DisplayText = "Console")
        .WithUrlForEndpoint("remoting", url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly)
        .WithArgs(context =>
        {
            foreach (string argument in NodeArguments.Of(cluster, index)) context.Args.Add(argument);
        });

    /// <summary>The remaining nodes would wait for a majority forever.</summary>
    private static Task RefuseFewerNodes(ClusterResource cluster) =>
        Directory.Exists(Path.Combine(cluster.DataDirectory, NodeArguments.NameOf(cluster.Nodes.Count)))
            ? throw new DistributedApplicationException(
                $"{cluster.DataDirectory} holds a cluster of more nodes than {cluster.Nodes.Count}. Run them all, or use another folder.")
            : Task.CompletedTask;
}
