using System.Text;
using Cluster.Commands.Json;
using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Catalog;
using Cluster.Server.Redis.Config;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Redis.PubSub;
using Cluster.Server.Redis.Sentinels;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// The table of all commands. Those that a node answers or splits itself are listed here. Those that run on one shard come from
/// <see cref="DataCommands.All"/>.
/// </summary>
internal static class CommandTable
{
    private const CommandTraits Early = Fast | Loading;
    private const CommandTraits Control = Fast | EndsQueueing;
    private const CommandTraits Saves = Admin | NoMulti | NoScript;
    private const string Subcommand = "subcommand [argument ...]";

    public static readonly CommandSpec[] All =
    [
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Connection,
        [
            new("ping", -1, Fast | WhileSubscribed, NoKey, "[message]", "Returns the server's liveliness response.",
                ConnectionCommands.Ping),
            new("echo", 2, Early, NoKey, "message", "Returns the given string.", ConnectionCommands.Echo),
            new("hello", -1, Early | NoAuth | NoMulti, NoKey, "[protover] [AUTH username password] [SETNAME clientname]",
                "Chooses the version of the protocol and describes the server.", ConnectionCommands.Hello),
            new("select", 2, Early | ChangesNode, NoKey, "index", "Selects a database.", ConnectionCommands.Select),
            new("auth", -2, Early | NoAuth | NoMulti, NoKey, "[username] password", "Authenticates this connection with a password.",
                ConnectionCommands.Authenticate),
            new("quit", -1, Early | NoAuth | EndsQueueing | WhileSubscribed, NoKey, "", "Closes the connection after the pending replies.",
                ConnectionCommands.Quit),
            new("reset", 1, Early | NoAuth | EndsQueueing | WhileSubscribed, NoKey, "", "Gives the connection the state of a new one.",
                ResetCommand.Reset),
            new("client", -2, Early | ShowsNode, NoKey, Subcommand, "Inspects and controls this node's connections.",
                ClientCommands.Client),
        ]),
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Cluster,
        [
            new("readonly", 1, Early | NoMulti, NoKey, "", "Lets this node's replicas serve reads, which may be stale.",
                ConnectionCommands.ReadOnly),
            new("readwrite", 1, Early | NoMulti, NoKey, "", "Lets the shards' leaders answer reads again.", ConnectionCommands.ReadWrite),
            new("cluster", -2, Loading | NoMulti, NoKey, Subcommand, "Nodes, slots, leaders, voters, policies, bookmarks and sessions.",
                ClusterCommands.Cluster),
        ]),
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Server,
        [
            new("command", -1, Early | Lengthy, NoKey, "[subcommand] [argument ...]", "Describes the supported commands.",
                Local(CommandCatalog.Answer)),
            new("acl", -2, Loading | Lengthy | ShowsNode, NoKey, Subcommand, "Manages the users of this node.", AclCommand.Acl),
            new("slowlog", -2, Admin | Loading | ShowsNode, NoKey, Subcommand, "Shows this node's slow commands.", Local(SlowLog.Answer)),
            new("latency", -2, Admin | Loading | Lengthy | ShowsNode, NoKey, Subcommand, "Shows this node's latency spikes.",
                Local(LatencyMonitor.Answer)),
            new("memory", -2, ReadOnly, ObjectCommands.MemoryUsage.Keys, Subcommand, "Describes the memory of a key or of this node.",
                Memory),
            new("module", -2, Loading, NoKey, Subcommand, "Lists the modules whose commands are built in.", Local(ServerCommands.Module)),
            new("time", 1, Early, NoKey, "", "Returns the time of this node.", Local(ServerCommands.Time)),
            new("role", 1, Early, NoKey, "", "Says master on every voter, and slave on a reader.", Local(RoleReplies.Role)),
            new("sentinel", -2, Early | NoMulti, NoKey, Subcommand, "On the Sentinel port, names a node for Sentinel clients.",
                Local(SentinelCommands.Answer)),
            new("lastsave", 1, Early, NoKey, "", "Returns the archive's restorable time, or 0.", Local(SaveCommands.LastSave)),
            new("bgsave", -1, Saves, NoKey, "[SCHEDULE]", "Waits until the archive can restore all earlier writes.", SaveCommands.Save),
            new("save", 1, Saves, NoKey, "", "Like BGSAVE.", SaveCommands.Save),
            new("bgrewriteaof", 1, Saves, NoKey, "", "Like BGSAVE.", SaveCommands.Save),
            new("config", -2, Admin | Loading | ShowsNode, NoKey, Subcommand, "Shows and changes the settings of this node.",
                ConfigCommand.Config),
            new("info", -1, Loading | Dangerous | Lengthy | ShowsNode, NoKey, "[section ...]", "Returns this node's status and statistics.",
                InfoCommand.Info),
            new("monitor", 1, Admin | Loading | NoMulti, NoKey, "", "Shows the commands that this node accepts.", Monitors.Monitor),
            new(WholeShardCommands.Size, ShardWideCommands.Size),
            new(WholeShardCommands.FlushAll, ShardWideCommands.FlushAll),
            new(WholeShardCommands.FlushDatabase, ShardWideCommands.FlushAll),
        ]),
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Transactions,
        [
            new("multi", 1, Control | Loading, NoKey, "", "Begins a transaction on one shard.", TransactionCommands.Multi),
            new("exec", 1, EndsQueueing | Loading, NoKey, "", "Executes the transaction.", TransactionCommands.Exec),
            new("discard", 1, Control | Loading, NoKey, "", "Drops the transaction.", TransactionCommands.Discard),
            new("watch", -2, Control, AllKeys, "key [key ...]", "Aborts the next transaction if any of the keys changes.",
                TransactionCommands.Watch),
            new("unwatch", 1, Early, NoKey, "", "Forgets watched keys.", TransactionCommands.Unwatch),
        ]),
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.PubSub,
        [
            new("subscribe", -2, Subscribes, NoKey, "channel [channel ...]", "Listens to channels.", SubscriptionCommands.Subscribe),
            new("psubscribe", -2, Subscribes, NoKey, "pattern [pattern ...]", "Listens to the channels that match patterns.",
                SubscriptionCommands.Subscribe),
            new("ssubscribe", -2, Subscribes, NoKey, "shardchannel [shardchannel ...]", "Listens to shard channels.",
                SubscriptionCommands.Subscribe),
            new("unsubscribe", -1, Subscribes, NoKey, "[channel ...]", "Stops listening to channels.", SubscriptionCommands.Unsubscribe),
            new("punsubscribe", -1, Subscribes, NoKey, "[pattern ...]", "Stops listening to patterns.", SubscriptionCommands.Unsubscribe),
            new("sunsubscribe", -1, Subscribes, NoKey, "[shardchannel ...]", "Stops listening to shard channels.",
                SubscriptionCommands.Unsubscribe),
            new("publish", 3, Fast | PausedAsWrite, NoKey, "channel message", "Sends a message to the subscribers of all nodes.",
                PublishCommands.Publish),
            new("spublish", 3, Fast | PausedAsWrite, NoKey, "shardchannel message", "Sends a message to a shard channel.",
                PublishCommands.Publish),
            new("pubsub", -2, None, NoKey, Subcommand, "Lists channels and counts subscribers.", PublishCommands.PubSub),
        ]),
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Generic,
        [
            new("wait", 3, Blocking | NoMulti | NoScript, NoKey, "numreplicas timeout",
                "Waits until replicas have this connection's writes.", WaitCommands.Wait),
            new("waitaof", 4, Blocking | NoMulti | NoScript, NoKey, "numlocal numreplicas timeout",
                "Like WAIT, and also counts the leader's disk.", WaitCommands.WaitForDisks),
            new(WholeShardCommands.Scan, ScanCommand.Scan),
            new("clusterscan", -2, ReadOnly | NoMulti, NoKey, WholeShardCommands.Scan.Syntax + " [SLOT slot]",
                "Iterates over the keys of all shards, or of one hash slot.", ScanCommand.Scan),
            new(WholeShardCommands.Keys, ShardWideCommands.Keys),
            new(WholeShardCommands.RandomKey, ShardWideCommands.RandomKey),
        ]),
        .. DataCommands.All.Select(command => new CommandSpec(command, ScriptRouting.HandlerOf(command) ?? HandlerOf(command))),
    ];

    /// <summary>Each command is followed by its subcommands.</summary>
    public static readonly CommandSpec[] WithSubcommands = Numbered([.. All.SelectMany(command => command.Subcommands.Prepend(command))]);

    private static readonly CommandIndex<CommandSpec> Index = new(All);

    /// <summary>Null if there is no such command. Case does not matter.</summary>
    public static CommandSpec? Find(ReadOnlySpan<byte> name) => Index.Find(name);

    /// <summary>Also finds a subcommand, like `client|list`.</summary>
    public static CommandSpec? FindByFullName(string name) => name.Split('|') switch
    {
        [var command] => Find(Encoding.ASCII.GetBytes(command)),
        [var command, var word] => FindByFullName(command)?.FindSubcommand(Encoding.ASCII.GetBytes(word)),
        _ => null,
    };

    private static CommandHandler Local(LocalHandler handler) => (router, arguments) => router.Answer(handler, arguments);

    private static void Memory(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "USAGE"u8)) router.Keys.Call(ObjectCommands.MemoryUsage, arguments);
        else router.Answer(MemoryCommand.Answer, arguments);
    }

    private static CommandHandler HandlerOf(DataCommand command) =>
        command.Parser is { } parse ? (router, arguments) => router.Keys.Request(parse(arguments), command, arguments)
        : command == JsonCommands.GetMany ? (router, arguments) => router.Keys.GetDocuments(arguments)
        : command.HasAny(Blocking) ? (router, arguments) => router.Waits.CallOrBlock(command, arguments)
        : (router, arguments) => router.Keys.Call(command, arguments);

    private static CommandSpec[] Numbered(CommandSpec[] commands)
    {
        for (int i = 0; i < commands.Length; i++) commands[i].Number = i;
        return commands;
    }
}
