using System.Collections.Frozen;
using System.Text;
using static Cluster.Commands.Table.CommandTraits;

namespace Cluster.Commands.Table;

/// <summary>Named like `client|list`. Its arity counts both words. The handler of its command carries it out.</summary>
internal sealed class Subcommand(string name, int arity, CommandTraits traits, KeyPositions keys, string syntax, string summary)
    : CommandInfo(name, arity, traits, keys, syntax, summary)
{
    public string Word { get; } = name[(name.IndexOf('|') + 1)..];
}

/// <summary>The part of the command table that lists subcommands. Each has its own arity, keys and ACL categories.</summary>
internal static class SubcommandTable
{
    private const string Flush = "[ASYNC | SYNC]";

    private static readonly FrozenDictionary<string, Subcommand[]> ByCommand = new[]
    {
        Of("acl", CommandGroup.Server,
            new("cat", -2, None, "[category]", "Lists the categories, or the commands of one."),
            new("deluser", -3, Admin | ChangesNode, "username [username ...]", "Deletes users and closes their connections."),
            new("dryrun", -4, Admin, "username command [arg ...]", "Tells whether a user may run a command."),
            new("genpass", -2, None, "[bits]", "Returns a random password."),
            new("getuser", 3, Admin, "username", "Returns the rules of a user."),
            new("list", 2, Admin, "", "Returns all users as lines of an ACL file."),
            new("load", 2, Admin | ChangesNode, "", "Replaces the users by those of the ACL file."),
            new("log", -2, Admin | ChangesNode, "[count | RESET]", "Returns or clears the recent denials."),
            new("save", 2, Admin | ChangesNode, "", "Writes the users to the ACL file."),
            new("setuser", -3, Admin | ChangesNode, "username [rule ...]", "Creates or changes a user."),
            new("users", 2, Admin, "", "Lists the names of the users."),
            new("whoami", 2, None, "", "Returns the user of this connection.")),
        Of("client", CommandGroup.Connection,
            new("caching", 3, None, "<YES | NO>", "Decides whether the keys of the next command are tracked."),
            new("capa", -3, ChangesNode, "capability [capability ...]", "Announces what the client can do."),
            new("getname", 2, None, "", "Returns the name of this connection."),
            new("getredir", 2, None, "", "Returns the connection that gets this one's invalidations."),
            new("id", 2, None, "", "Returns the id of this connection."),
            new("info", 2, None, "", "Describes this connection."),
            new("kill", -3, Admin | Lengthy | ChangesNode, "<address | filter value [filter value ...]>",
                "Closes the connections that pass the filters."),
            new("list", -2, Admin | Lengthy, "[filter value [filter value ...]]", "Describes the connections of this node."),
            new("no-evict", 3, Admin | ChangesNode, "<ON | OFF>", "Keeps this connection open when clients hold too much memory."),
            new("no-touch", 3, ChangesNode, "<ON | OFF>", "Keeps the connection's reads from counting as uses."),
            new("pause", -3, Admin | ChangesNode, "timeout [WRITE | ALL]", "Holds back the commands of this node's clients."),
            new("reply", 3, NoMulti, "<ON | OFF | SKIP>", "Turns the replies of this connection on or off."),
            new("setinfo", 4, ChangesNode, "<LIB-NAME name | LIB-VER version>", "Names the client's library."),
            new("setname", 3, ChangesNode, "name", "Names this connection."),
            new("tracking", -3, ChangesNode, "<ON | OFF> [REDIRECT client-id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
                "Turns invalidations for client-side caching on or off."),
            new("trackinginfo", 2, None, "", "Describes this connection's client-side caching."),
            new("unblock", -3, Admin | ChangesNode, "client-id [TIMEOUT | ERROR]", "Ends the wait of a blocked connection."),
            new("unpause", 2, Admin | ChangesNode, "", "Ends CLIENT PAUSE.")),
        Of("cluster", CommandGroup.Cluster,
            new("addvoter", 4, Admin, "shard node", "Adds a replica to a shard."),
            new("archive", 3, Admin, "<STATUS | SNAPSHOT | ADVANCE>",
                "Shows the archive, adds a snapshot to it, or has all nodes archive the present moment soon."),
            new("bookmark", 2, None, "", "Returns the position of this connection's writes."),
            new("countkeysinslot", 3, None, "slot", "Counts the keys of a hash slot."),
            new("drain", -3, Admin, "node [CANCEL|FORCE]", "Moves all replicas off a node."),
            new("forget", 3, Admin, "node", "Removes a node from the cluster."),
            new("getkeysinslot", 4, None, "slot count", "Returns keys of a hash slot."),
            new("history", 2, None, "", "Returns a name that changes with each restore or unsafe recovery."),
            new("identity", 3, Admin, "<STANDALONE | CLUSTER>", "Sets what all nodes say they are."),
            new("info", 2, None, "", "Returns the state of the cluster."),
            new("keyslot", 3, None, "name", "Returns the hash slot of a key."),
            new("level", -2, Admin, "[RAISE]", "Shows or raises the feature level."),
            new("maxstaleness", -2, None, "[milliseconds | OFF]", "Shows or sets how stale a READONLY read may be."),
            new("myid", 2, None, "", "Returns the id of this node."),
            new("nodes", 2, None, "", "Lists the nodes and the slots that they lead."),
            new("placement", 2, Admin, "", "Shows where the replicas are and which ones move."),
            new("policy", -2, None, "[policy [count]]", "Shows or sets the commit policy of this connection."),
            new("rebalance", 2, Admin, "", "Spreads the replicas evenly."),
            new("removevoter", 4, Admin, "shard node", "Removes a replica from a shard."),
            new("replace", 3, Admin, "node", "Re-creates the replicas of a lost node elsewhere."),
            new("replicas", 3, Admin, "count", "Sets the number of replicas per shard."),
            new("replslot", -3, Admin, "action [argument ...]", "Manages replication slots."),
            new("reshard", -3, Admin, "action [argument ...]", "Changes the number or the keys of the shards."),
            new("role", -4, Admin, "node <VOTER | READER [database ...]>", "Makes a node a voter or a reader."),
            new("scope", -2, None, "[NODE | CLUSTER]", "Shows or sets which keys DBSIZE and SCAN cover."),
            new("session", -3, None, "<NEW | id sequence>", "Makes the next write safe to repeat."),
            new("shards", 2, None, "", "Lists the shards and their replicas."),
            new("slots", 2, None, "", "Returns the slot map."),
            new("staleness", -2, None, "[name]", "Shows how far this node's replicas may lag."),
            new("transfer", 4, Admin, "shard node", "Moves the leadership of a shard."),
            new("waitbookmark", -3, None, "bookmark [milliseconds]", "Waits until this node's replicas have reached a bookmark.")),
        Of("command", CommandGroup.Server,
            new("count", 2, None, "", "Counts the commands."),
            new("docs", -2, None, "[name ...]", "Returns the summaries and arguments of commands."),
            new("getkeys", -3, None, "command [arg ...]", "Returns the keys of a command."),
            new("getkeysandflags", -3, None, "command [arg ...]", "Returns the keys of a command and what it does with them."),
            new("info", -2, None, "[name ...]", "Returns the arity, flags and key positions of commands."),
            new("list", -2, None, "[FILTERBY <MODULE name | ACLCAT category | PATTERN pattern>]", "Lists the names of commands.")),
        Of("config", CommandGroup.Server,
            new("get", -3, Admin, "parameter [parameter ...]", "Returns the settings that match the patterns."),
            new("resetstat", 2, Admin | Lengthy | ChangesNode, "", "Resets the statistics of INFO."),
            new("rewrite", 2, Admin, "", "Is refused, unless the cluster keeps the settings."),
            new("set", -4, Admin | Lengthy | ChangesNode, "parameter value [parameter value ...]",
                "Changes settings of all nodes. The cluster stores them.")),
        Of("function", CommandGroup.Scripting,
            new("delete", 3, Write, "library", "Deletes a library."),
            new("dump", 2, None, "", "Returns all libraries for FUNCTION RESTORE."),
            new("flush", -2, Write, Flush, "Deletes all libraries."),
            new("kill", 2, None, "", "Stops a running function."),
            new("list", -2, None, "[LIBRARYNAME pattern] [WITHCODE]", "Describes the libraries."),
            new("load", -3, Write, "[REPLACE] code", "Adds a library."),
            new("restore", -3, Write, "payload [FLUSH | APPEND | REPLACE]", "Adds the libraries of a dump."),
            new("stats", 2, None, "", "Counts the libraries and functions.")),
        Of("latency", CommandGroup.Server,
            new("doctor", 2, Admin, "", "Sums up the latency spikes in words."),
            new("graph", 3, Admin, "event", "Draws the latency spikes."),
            new("histogram", -2, Admin, "[command ...]", "Returns how long the calls of each command took."),
            new("history", 3, Admin, "event", "Returns the latency spikes."),
            new("latest", 2, Admin, "", "Returns the last and the highest latency spike."),
            new("reset", -2, Admin | ChangesNode, "[event ...]", "Forgets the latency spikes.")),
        Of("memory", CommandGroup.Server,
            new("doctor", 2, None, "", "Sums up the node's memory in words."),
            new("malloc-stats", 2, None, "", "Describes the managed heap."),
            new("purge", 2, None, "", "Starts a garbage collection in the background."),
            new("stats", 2, None, "", "Returns figures on the node's memory."),
            new("usage", -3, ReadOnly, "key [SAMPLES count]", "Returns the size of a key.")),
        Of("json.debug", CommandGroup.Json, new Line("memory", -3, ReadOnly, "key [path]", "Returns the bytes of values as text.")),
        Of("module", CommandGroup.Server, new Line("list", 2, Admin, "", "Names ReJSON, whose commands are built in.")),
        Of("object", CommandGroup.Generic,
            new("encoding", 3, ReadOnly, "key", "Names the encoding of a value."),
            new("freq", 3, ReadOnly, "key", "Returns how often a key is used."),
            new("idletime", 3, ReadOnly, "key", "Returns the idle time of a key."),
            new("refcount", 3, ReadOnly, "key", "Returns 1 for a key that exists.")),
        Of("pubsub", CommandGroup.PubSub,
            new("channels", -2, None, "[pattern]", "Lists the channels with subscribers."),
            new("numpat", 2, None, "", "Counts the patterns with subscribers."),
            new("numsub", -2, None, "[channel ...]", "Counts the subscribers of channels."),
            new("shardchannels", -2, None, "[pattern]", "Lists the shard channels with subscribers."),
            new("shardnumsub", -2, None, "[channel ...]", "Counts the subscribers of shard channels.")),
        Of("script", CommandGroup.Scripting,
            new("debug", 3, None, "<YES | SYNC | NO>", "Accepts only NO: there is no debugger."),
            new("exists", -3, None, "sha1 [sha1 ...]", "Tells which scripts are known."),
            new("flush", -2, None, Flush, "Forgets all scripts."),
            new("kill", 2, None, "", "Stops a running script."),
            new("load", 3, None, "script", "Stores a script for EVALSHA."),
            new("show", 3, None, "sha1", "Returns the source of a script.")),
        Of("slowlog", CommandGroup.Server,
            new("get", -2, Admin, "[count]", "Returns the latest slow commands."),
            new("len", 2, Admin, "", "Counts the entries of the slow log."),
            new("reset", 2, Admin | ChangesNode, "", "Clears the slow log.")),
        Of("xgroup", CommandGroup.Stream,
            new("create", -5, Write, "key group <id | $> [MKSTREAM] [ENTRIESREAD count]", "Creates a consumer group."),
            new("createconsumer", 5, Write, "key group consumer", "Adds a consumer to a group."),
            new("delconsumer", 5, Write, "key group consumer", "Removes a consumer and its pending entries."),
            new("destroy", 4, Write, "key group", "Deletes a consumer group."),
            new("setid", -5, Write, "key group <id | $> [ENTRIESREAD count]", "Sets the position of a consumer group.")),
        Of("xinfo", CommandGroup.Stream,
            new("consumers", 4, ReadOnly, "key group", "Describes the consumers of a group."),
            new("groups", 3, ReadOnly, "key", "Describes the consumer groups of a stream."),
            new("stream", -3, ReadOnly, "key [FULL [COUNT count]]", "Describes a stream.")),
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Empty for a command without subcommands.</summary>
    public static Subcommand[] Of(string command) => ByCommand.GetValueOrDefault(command, []);

    /// <summary>The subcommand that the arguments name. Without one it is the command itself.</summary>
    public static CommandInfo Resolve(CommandInfo command, CommandArguments arguments)
    {
        if (arguments.Count < 2) return command;
        foreach (var subcommand in Of(command.Name))
            if (Ascii.EqualsIgnoreCase(arguments[1], subcommand.Word)) return subcommand;
        return command;
    }

    /// <summary>The reply to HELP.</summary>
    public static void WriteHelp(ref RespOutput output, string command)
    {
        var all = Of(command);
        output.ArrayHeader(1 + 2 * all.Length);
        output.Simple($"{command.ToUpperInvariant()} <subcommand> [argument ...], with one of these subcommands:");
        foreach (var subcommand in all)
        {
            output.Simple($"{subcommand.Word.ToUpperInvariant()} {subcommand.Syntax}".TrimEnd());
            output.Simple("    " + subcommand.Summary);
        }
    }

    private static KeyValuePair<string, Subcommand[]> Of(string command, CommandGroup group, params Line[] lines) =>
        new(command, CommandInfo.InGroup<Subcommand>(group,
        [
            .. lines.Append(new("help", 2, None, "", "Lists the subcommands.")).Select(line => new Subcommand(
                $"{command}|{line.Word}", line.Arity, line.Traits,
                line.Syntax.Split(' ')[0] == "key" ? new KeyPositions(2, 2) : KeyPositions.NoKey, line.Syntax, line.Summary)),
        ]));

    private sealed record Line(string Word, int Arity, CommandTraits Traits, string Syntax, string Summary);
}
