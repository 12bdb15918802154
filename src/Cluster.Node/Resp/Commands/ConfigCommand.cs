using System.Text;
using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

/// <summary>CONFIG: the Redis settings that clients read, with values that describe this server.</summary>
internal static class ConfigCommand
{
    public static void Config(CommandRouter router, CommandArguments arguments)
    {
        int from = router.Round.LocalLength;
        var output = router.Round.BeginLocal();
        if (arguments.Is(1, "GET"u8) && arguments.Count >= 3) Get(ref output, router.Services.Guard.Limits, arguments);
        else if (arguments.Is(1, "RESETSTAT"u8) && arguments.Count == 2)
        {
            router.Services.Clients.ResetCounts();
            output.Ok();
        }
        else if (!arguments.Is(1, "SET"u8)) Subcommands.HelpOrRefuse(ref output, "config", arguments);
        else output.Error("ERR CONFIG SET is not supported: settings are in the node's configuration files"u8);
        output.Flush();
        router.Round.EndLocal(from);
    }

    private static void Get(ref RespOutput output, ClientLimits limits, CommandArguments arguments)
    {
        var known = Known(limits);
        byte[][] names = Array.ConvertAll(known, setting => Encoding.ASCII.GetBytes(setting.Name));
        var found = new SortedSet<int>();
        for (int i = 2; i < arguments.Count; i++)
        {
            byte[] pattern = Encoding.ASCII.GetBytes(arguments.Text(i).ToLowerInvariant());
            for (int at = 0; at < names.Length; at++)
                if (GlobPattern.Matches(pattern, names[at])) found.Add(at);
        }

        output.MapHeader(found.Count);
        foreach (int at in found)
        {
            output.Bulk(names[at]);
            output.Bulk(known[at].Value);
        }
    }

    private static (string Name, string Value)[] Known(ClientLimits limits) =>
    [
        ("appendfsync", "always"),
        ("appendonly", "yes"),
        ("cluster-enabled", "yes"),
        ("databases", "1"),
        ("maxclients", $"{limits.ConnectionsMax}"),
        ("maxmemory", "0"),
        ("maxmemory-clients", $"{limits.MemoryBytesMax}"),
        ("maxmemory-policy", "noeviction"),
        ("proto-max-bulk-len", $"{RespLimits.BulkBytesMax}"),
        ("save", ""),
        ("timeout", "0"),
    ];
}
