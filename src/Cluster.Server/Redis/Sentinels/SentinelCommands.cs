using System.Collections.Frozen;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Server.Redis.Sentinels;

/// <summary>The commands of the Sentinel port. It needs no password, so none of them concerns data or other clients.</summary>
internal static class SentinelCommands
{
    private static readonly FrozenDictionary<string, CommandSpec> Served = new[]
    {
        Of("sentinel"), Of("ping"), Of("echo"), Of("hello"), Of("quit"),
        Of("subscribe"), Of("psubscribe"), Of("unsubscribe"), Of("punsubscribe"),
        Of("auth", (router, _) => router.Ok()),
        Of("info", (router, arguments) => router.Answer(Info, arguments)),
        Of("role", (router, arguments) => router.Answer(Role, arguments)),
    }.ToFrozenDictionary(command => command.Name);

    /// <summary>Null if the Sentinel port does not know the command.</summary>
    public static CommandSpec? FormOf(CommandSpec command, CommandArguments arguments) =>
        command.Resolve(arguments)?.Name is "client|setname" or "client|getname" or "client|setinfo" or "client|id"
            ? command
            : Served.GetValueOrDefault(command.Name);

    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        if (router.Services.Sentinel is not { } sentinel)
        {
            output.Error("ERR this is the port for data: set cluster.sentinel.port, and send SENTINEL there"u8);
            return;
        }

        var master = sentinel.Master;
        bool isNamed = arguments.Count == 3 && arguments.Text(2) == sentinel.MasterName;
        switch (arguments.Text(1).ToLowerInvariant(), arguments.Count)
        {
            case ("myid", 2):
                output.Bulk(ClusterCommands.NodeIdText(router.Services.NodeId));
                break;
            case ("masters" or "primaries", 2):
                output.ArrayHeader(master is null ? 0 : 1);
                if (master is not null) DescribeMaster(ref output, router.Services, master);
                break;
            case ("get-master-addr-by-name" or "get-primary-addr-by-name", 3):
                WriteAddress(ref output, isNamed ? master : null);
                break;
            case ("master" or "primary" or "replicas" or "slaves" or "sentinels" or "ckquorum", 3) when !isNamed:
                output.Error("ERR No such master with that name"u8);
                break;
            case ("master" or "primary" or "ckquorum", 3) when master is null:
                output.Error("NOQUORUM this node knows no leader now"u8);
                break;
            case ("master" or "primary", 3):
                DescribeMaster(ref output, router.Services, master!);
                break;
            case ("ckquorum", 3):
                output.Ok();
                break;
            case ("replicas" or "slaves", 3):
                ListReplicas(ref output, router);
                break;
            case ("sentinels", 3):
                ListOthers(ref output, router);
                break;
            default:
                output.Error("ERR expected SENTINEL MASTERS or MYID, or GET-MASTER-ADDR-BY-NAME, MASTER, REPLICAS, SENTINELS or "u8
                    + "CKQUORUM with a name. For a failover, send CLUSTER TRANSFER 0 NODE to the port for data"u8);
                break;
        }
    }

    private static CommandSpec Of(string name, CommandHandler? handler = null)
    {
        var usual = CommandTable.FindByFullName(name)!;
        var traits = usual.Traits | CommandTraits.Loading;
        return new(name, usual.Arity, traits, usual.Keys, usual.Syntax, usual.Summary, handler ?? usual.Handler) { Number = usual.Number };
    }

    private static void WriteAddress(ref RespOutput output, NodeView? node)
    {
        if (node is null)
        {
            output.NilArray();
            return;
        }

        var (host, port) = HostAndPort.Parse(node.Resp);
        output.ArrayHeader(2);
        output.Bulk(host);
        output.Bulk(port);
    }

    private static void DescribeMaster(ref RespOutput output, RespServices services, NodeView master)
    {
        var (view, (host, port)) = (services.Topology.Current, HostAndPort.Parse(master.Resp));
        WriteFields(ref output,
            "name", services.Sentinel!.MasterName, "ip", host, "port", $"{port}", "runid", ClusterCommands.NodeIdText(master.Id),
            "flags", "master", "role-reported", "master", "config-epoch", $"{view.Epoch}", "num-slaves", $"{view.Readers.Count()}",
            "num-other-sentinels", $"{view.Nodes.Length - 1}", "quorum", $"{view.Nodes.Length / 2 + 1}");
    }

    /// <summary>Clients pass over a replica that is down, so one that rebuilds is called that too.</summary>
    /// <remarks>
    /// StackExchange.Redis, which names no library here, drops all its connections for a master that it has not been told of. So it
    /// gets the other voters too.
    /// </remarks>
    private static void ListReplicas(ref RespOutput output, CommandRouter router)
    {
        var view = router.Services.Topology.Current;
        bool listsVoters = router.Session.LibraryName.Length == 0;
        NodeView[] replicas = [.. listsVoters ? view.Nodes.Where(node => node != view.Primary) : view.Readers];
        output.ArrayHeader(replicas.Length);
        foreach (var reader in replicas)
        {
            var ((host, port), primary) = (HostAndPort.Parse(reader.Resp), RoleReplies.PrimaryOf(view));
            bool serves = view.IsInService(reader);
            WriteFields(ref output,
                "name", reader.Resp, "ip", host, "port", $"{port}", "runid", ClusterCommands.NodeIdText(reader.Id),
                "flags", serves ? "slave" : "s_down,slave", "role-reported", "slave",
                "master-link-status", serves && view.Primary is not null ? "ok" : "err", "master-host", primary.Host,
                "master-port", $"{primary.Port}", "slave-priority", "0", "slave-repl-offset", $"{RoleReplies.OffsetOf(view, reader)}");
        }
    }

    /// <summary>The topology has no Sentinel ports. Nodes with this node's port for data are taken to have its Sentinel port too.</summary>
    private static void ListOthers(ref RespOutput output, CommandRouter router)
    {
        var (view, self) = (router.Services.Topology.Current, router.Services.NodeId);
        int dataPort = HostAndPort.Parse(view.Find(self)?.Resp ?? "").Port;
        var others = view.Nodes.Where(node => node.Id != self && HostAndPort.Parse(node.Resp).Port == dataPort).ToList();
        int port = HostAndPort.Parse(router.Session.Local).Port;
        output.ArrayHeader(others.Count);
        foreach (var node in others)
        {
            string id = ClusterCommands.NodeIdText(node.Id);
            WriteFields(ref output,
                "name", id, "ip", HostAndPort.Parse(node.Resp).Host, "port", $"{port}", "runid", id,
                "flags", node.Status is NodeStatus.Unreachable or NodeStatus.Down ? "s_down,sentinel,disconnected" : "sentinel");
        }
    }

    private static void WriteFields(ref RespOutput output, params string[] namesAndValues)
    {
        output.MapHeader(namesAndValues.Length / 2);
        foreach (string text in namesAndValues) output.Bulk(text);
    }

    private static void Info(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var (services, master) = (router.Services, router.Services.Sentinel!.Master);
        output.Text($"# Server\r\nredis_version:{InfoCommand.RedisVersion}\r\nredis_mode:sentinel\r\n\r\n"
            + "# Sentinel\r\nsentinel_masters:1\r\n"
            + $"master0:name={services.Sentinel!.MasterName},status={(master is null ? "odown" : "ok")},address={master?.Resp},"
            + $"slaves={services.Topology.Current.Readers.Count()},sentinels={services.Topology.Current.Nodes.Length}\r\n");
    }

    private static void Role(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        output.ArrayHeader(2);
        output.Bulk("sentinel"u8);
        output.ArrayHeader(1);
        output.Bulk(router.Services.Sentinel!.MasterName);
    }
}
