using Cluster.Actors.Shards;
using static Cluster.Commands.CommandTraits;
using static Cluster.Commands.KeyPositions;

namespace Cluster.Node.Resp;

/// <summary>
/// The table of all commands. Those that a node answers or splits itself are listed here. Those that run on one shard come from
/// <see cref="KeyCommand.All"/> and <see cref="DataCommands.All"/>.
/// </summary>
internal static class CommandTable
{
    private const CommandTraits Early = Fast | Loading;
    private const CommandTraits Control = Fast | EndsQueueing;
    private const string Subcommand = "subcommand [argument ...]";

    public static readonly CommandSpec[] All = Numbered(
    [
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Connection,
        [
            new("ping", -1, Fast, NoKey, "[message]", "Returns the server's liveliness response.", ConnectionCommands.Ping),
            new("echo", 2, Early, NoKey, "message", "Returns the given string.", ConnectionCommands.Echo),
            new("hello", -1, Early | NoAuth | NoMulti, NoKey, "[protover] [AUTH username password] [SETNAME clientname]",
                "Chooses the version of the protocol and describes the server.", ConnectionCommands.Hello),
            new("select", 2, Early, NoKey, "index", "Accepts database 0, the only one.", ConnectionCommands.Select),
            new("auth", -2, Early | NoAuth | NoMulti, NoKey, "[username] password", "Authenticates this connection with a password.",
                ConnectionCommands.Authenticate),
            new("quit", -1, Early | NoAuth | EndsQueueing, NoKey, "", "Closes the connection after the pending replies.",
                ConnectionCommands.Quit),
            new("reset", 1, Early | NoAuth | EndsQueueing, NoKey, "", "Gives the connection the state of a new one.", ResetCommand.Reset),
            new("client", -2, Early, NoKey, Subcommand, "Inspects and names this node's client connections.", ClientCommands.Client),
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
            new("command", -1, Early, NoKey, "[subcommand] [argument ...]", "Describes the supported commands.", CommandCatalog.Command),
            new("config", -2, Admin | Loading, NoKey, Subcommand, "Shows the Redis settings that client libraries read.",
                ConfigCommand.Config),
            new("info", -1, Loading, NoKey, "[section ...]", "Returns this node's status and statistics.", InfoCommand.Info),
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
            new("subscribe", -2, None, NoKey, "channel [channel ...]", "Listens to channels.", SubscriptionCommands.Subscribe),
            new("psubscribe", -2, None, NoKey, "pattern [pattern ...]", "Listens to the channels that match patterns.",
                SubscriptionCommands.Subscribe),
            new("ssubscribe", -2, None, NoKey, "shardchannel [shardchannel ...]", "Listens to shard channels.",
                SubscriptionCommands.Subscribe),
            new("unsubscribe", -1, None, NoKey, "[channel ...]", "Stops listening to channels.", SubscriptionCommands.Unsubscribe),
            new("punsubscribe", -1, None, NoKey, "[pattern ...]", "Stops listening to patterns.", SubscriptionCommands.Unsubscribe),
            new("sunsubscribe", -1, None, NoKey, "[shardchannel ...]", "Stops listening to shard channels.",
                SubscriptionCommands.Unsubscribe),
            new("publish", 3, Fast, NoKey, "channel message", "Sends a message to the subscribers of all nodes.", PublishCommands.Publish),
            new("spublish", 3, Fast, NoKey, "shardchannel message", "Sends a message to a shard channel.", PublishCommands.Publish),
            new("pubsub", -2, None, NoKey, Subcommand, "Lists channels and counts subscribers.", PublishCommands.PubSub),
        ]),
        .. CommandInfo.InGroup<CommandSpec>(CommandGroup.Generic,
        [
            new(WholeShardCommands.Scan, ScanCommand.Scan),
            new(WholeShardCommands.Keys, ShardWideCommands.Keys),
            new(WholeShardCommands.RandomKey, ShardWideCommands.RandomKey),
        ]),
        .. KeyCommand.All.Select(command => new CommandSpec(command, command.Handler.Invoke)),
        .. DataCommands.All.Select(command =>
            new CommandSpec(command, ScriptRouting.HandlerOf(command) ?? ((router, arguments) => router.Call(command, arguments)))),
    ]);

    private static readonly CommandIndex<CommandSpec> Index = new(All);

    /// <summary>Null if there is no such command. Case does not matter.</summary>
    public static CommandSpec? Find(ReadOnlySpan<byte> name) => Index.Find(name);

    private static CommandSpec[] Numbered(CommandSpec[] commands)
    {
        for (int i = 0; i < commands.Length; i++) commands[i].Number = i;
        return commands;
    }
}
