using Cluster.Commands.Json;
using Cluster.Commands.Protocol;
using Cluster.Storage.Levels;

namespace Cluster.Server.Redis.Commands;

/// <summary>Small commands that describe the node.</summary>
internal static class ServerCommands
{
    public static void Time(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        long micros = (TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        output.ArrayHeader(2);
        output.Bulk(micros / 1_000_000);
        output.Bulk(micros % 1_000_000);
    }

    /// <summary>Libraries and the importer learn from it whether they can write documents.</summary>
    public static void WriteModules(ref RespOutput output, CommandRouter router)
    {
        bool hasJson = router.Services.Topology.Features.Allows(Feature.JsonDocuments);
        output.ArrayHeader(hasJson ? 1 : 0);
        if (!hasJson) return;
        output.MapHeader(4);
        output.Bulk("name"u8);
        output.Bulk(JsonCommands.ModuleName);
        output.Bulk("ver"u8);
        output.Integer(JsonCommands.ModuleVersion);
        output.Bulk("path"u8);
        output.Bulk(""u8);
        output.Bulk("args"u8);
        output.ArrayHeader(0);
    }

    public static void Module(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "LIST"u8)) WriteModules(ref output, router);
        else Subcommands.HelpOrRefuse(ref output, "module", arguments);
    }
}
