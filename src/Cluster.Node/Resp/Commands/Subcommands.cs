namespace Cluster.Node.Resp;

/// <summary>The names of subcommands, for HELP and COMMAND LIST.</summary>
internal static class Subcommands
{
    public static string[] Of(string command) => command switch
    {
        "client" =>
        [
            "caching", "getname", "getredir", "help", "id", "info", "list", "no-evict", "no-touch", "setinfo", "setname", "tracking",
            "trackinginfo",
        ],
        "pubsub" => ["channels", "help", "numpat", "numsub", "shardchannels", "shardnumsub"],
        "command" => ["count", "docs", "getkeys", "help", "info", "list"],
        "config" => ["get", "help", "resetstat", "rewrite", "set"],
        "script" => ["debug", "exists", "flush", "help", "kill", "load"],
        "function" => ["delete", "dump", "flush", "help", "kill", "list", "load", "restore", "stats"],
        "cluster" =>
        [
            "addvoter", "archive", "bookmark", "drain", "forget", "help", "info", "keyslot", "level", "maxstaleness", "myid", "nodes",
            "placement", "policy", "rebalance", "removevoter", "replace", "replicas", "replslot", "scope", "session", "shards", "slots",
            "staleness", "transfer", "waitbookmark",
        ],
        _ => [],
    };

    /// <summary>Replies to HELP or to an unknown subcommand.</summary>
    public static void HelpOrRefuse(ref RespOutput output, string command, CommandArguments arguments)
    {
        string name = command.ToUpperInvariant();
        if (arguments.Count != 2 || !arguments.Is(1, "HELP"u8))
        {
            output.Error($"ERR unknown subcommand or wrong number of arguments for '{arguments.Text(1)}' of {name}");
            return;
        }

        string[] all = Of(command);
        output.ArrayHeader(1 + all.Length);
        output.Simple($"{name} <subcommand> [argument ...], with one of these subcommands:");
        foreach (string subcommand in all) output.Simple(subcommand.ToUpperInvariant());
    }
}
