using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Commands;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Administration;

/// <summary>/api/drain: the cost of a drain, and the order.</summary>
internal sealed class DrainEndpoint(NodeHandle self, NodeHealth health, CommandEndpoint commands)
{
    public const string Path = "/api/drain";

    public Task<DrainCost> PreviewAsync(ConsoleRequest request) => Task.FromResult(Judge(request.Text("node")));

    public Task<CommandReply> BeginAsync(ConsoleRequest request)
    {
        object[] command = ["CLUSTER", "DRAIN", request.Text("node")];
        return commands.AdministerAsync(request, IsSet(request, "lose-copies") ? [.. command, "FORCE"] : command);
    }

    private static bool IsSet(ConsoleRequest request, string flag) => request.Context.Query(flag) switch
    {
        null or "false" => false,
        "true" => true,
        _ => throw ConsoleRequest.Invalid($"{flag}: expected true or false"),
    };

    /// <param name="name">A node's name or id.</param>
    public DrainCost Judge(string name)
    {
        if (self.Backend is null) throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);
        var verdict = health.Verdict;
        var node = Array.Find(verdict.Nodes, one => one.Name == name || ClusterCommands.NodeIdText(one.Id) == name || $"{one.Id}" == name)
            ?? throw ConsoleRequest.Invalid($"there is no node {name}: `cluster nodes` lists them");
        return DrainCost.Of(verdict, node);
    }
}
