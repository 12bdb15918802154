using Cluster.Actors.Slots;
using Cluster.Node.Http;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.Topology;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Health;

/// <summary>/api/drain: the cost of a drain, and the order.</summary>
internal sealed class DrainEndpoint(NodeHandle self, NodeHealth health, CommandEndpoint commands)
{
    public const string Path = "/api/drain";

    public Task<DrainCost> PreviewAsync(ConsoleRequest request) => Task.FromResult(Judge(request).Cost);

    public async Task<CommandReply> BeginAsync(ConsoleRequest request)
    {
        object[] command = ["CLUSTER", "DRAIN", request.Text("node")];
        var (keeps, loses) = (IsSet(request, "keep-copies"), IsSet(request, "lose-copies"));
        if (keeps && loses) throw ConsoleRequest.Invalid("lose-copies does not go with keep-copies");
        if (loses) command = [.. command, "FORCE"];
        if (keeps)
        {
            if (request.Caller.IsAnonymous) request.Require(command);
            var (node, cost) = Judge(request);
            if (cost.LowersCopies) throw ConsoleRequest.Invalid($"{cost.Node} is not drained. {cost.Warnings[0]}");

            // The meta leader checks again, because another drain may come first.
            var batch = CommandBatch.Rent();
            AdminRequest.AddTo(batch, AdminOperation.Drain, node, AdminRules.KeepCopies);
            if ((await new SlotClient(self.Backend!.Router).Submit(ShardId.Meta, batch).ConfigureAwait(false)).Error is { } error)
                throw new RequestRefusedException(
                    error.StartsWith("ERR ", StringComparison.Ordinal) ? Status400BadRequest : Status503ServiceUnavailable, error);
        }

        return await commands.AdministerAsync(request, command).ConfigureAwait(false);
    }

    private static bool IsSet(ConsoleRequest request, string flag) => request.Context.Query(flag) switch
    {
        null or "false" => false,
        "true" => true,
        _ => throw ConsoleRequest.Invalid($"{flag}: expected true or false"),
    };

    private (Guid Node, DrainCost Cost) Judge(ConsoleRequest request)
    {
        if (self.Backend is null) throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);
        var (verdict, name) = (health.Verdict, request.Text("node"));
        var node = Array.Find(verdict.Nodes, one => one.Name == name || ClusterCommands.NodeIdText(one.Id) == name || $"{one.Id}" == name)
            ?? throw ConsoleRequest.Invalid($"there is no node {name}: `cluster nodes` lists them");
        return (node.Id, DrainCost.Of(verdict, node));
    }
}
