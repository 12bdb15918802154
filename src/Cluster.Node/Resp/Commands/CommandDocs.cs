namespace Cluster.Node.Resp;

/// <summary>COMMAND DOCS [name …]: the summaries that redis-cli shows as help. Every <see cref="CommandTable"/> entry needs one.</summary>
internal static class CommandDocs
{
    private const string Connection = "connection", Server = "server", Generic = "generic", Strings = "string",
        Transactions = "transactions", Cluster = "cluster";

    private static readonly Dictionary<string, (string Group, string Summary)> Lines = new(StringComparer.Ordinal)
    {
        ["ping"] = (Connection, "Returns the server's liveliness response."),
        ["echo"] = (Connection, "Returns the given string."),
        ["hello"] = (Connection, "Chooses the version of the protocol and describes the server."),
        ["select"] = (Connection, "Accepts database 0, the only one."),
        ["auth"] = (Connection, "Authenticates this connection with a password."),
        ["quit"] = (Connection, "Closes the connection after the pending replies."),
        ["readonly"] = (Cluster, "Lets this node's replicas serve reads, which may be stale."),
        ["readwrite"] = (Cluster, "Lets the shards' leaders answer reads again."),
        ["client"] = (Connection, "Inspects and names this node's client connections."),
        ["command"] = (Server, "Describes the supported commands."),
        ["config"] = (Server, "Shows the Redis settings that client libraries read."),
        ["info"] = (Server, "Returns this node's status and statistics."),
        ["cluster"] = (Cluster, "Nodes, slots, leaders, voters, policies, bookmarks and sessions."),
        ["get"] = (Strings, "Returns the value of a key."),
        ["set"] = (Strings, "Sets the value of a key, with an optional expiry and condition."),
        ["del"] = (Generic, "Deletes keys; atomic per shard."),
        ["exists"] = (Generic, "Counts which of the keys exist; atomic per shard."),
        ["mget"] = (Strings, "Returns the values of keys; atomic per shard."),
        ["mset"] = (Strings, "Sets keys of one shard atomically."),
        ["setnx"] = (Strings, "Sets the value of a key that does not exist."),
        ["setex"] = (Strings, "Sets the value of a key and its time to live in seconds."),
        ["psetex"] = (Strings, "Sets the value of a key and its time to live in milliseconds."),
        ["getset"] = (Strings, "Sets the value of a key and returns the previous value."),
        ["getdel"] = (Strings, "Returns the value of a key and deletes it."),
        ["getex"] = (Strings, "Returns the value of a key and sets or removes its expiry."),
        ["incr"] = (Strings, "Adds one to a key's integer value."),
        ["decr"] = (Strings, "Subtracts one from a key's integer value."),
        ["incrby"] = (Strings, "Adds a number to a key's integer value."),
        ["decrby"] = (Strings, "Subtracts a number from a key's integer value."),
        ["append"] = (Strings, "Appends to the value of a key."),
        ["strlen"] = (Strings, "Returns the length of a value."),
        ["getrange"] = (Strings, "Returns a part of a value."),
        ["setrange"] = (Strings, "Overwrites a part of a value."),
        ["expire"] = (Generic, "Sets a key's time to live in seconds."),
        ["pexpire"] = (Generic, "Sets a key's time to live in milliseconds."),
        ["expireat"] = (Generic, "Sets a key's expiry in seconds since 1970."),
        ["pexpireat"] = (Generic, "Sets a key's expiry in milliseconds since 1970."),
        ["ttl"] = (Generic, "Returns a key's remaining time to live in seconds."),
        ["pttl"] = (Generic, "Returns a key's remaining time to live in milliseconds."),
        ["expiretime"] = (Generic, "Returns a key's expiry in seconds since 1970."),
        ["pexpiretime"] = (Generic, "Returns a key's expiry in milliseconds since 1970."),
        ["persist"] = (Generic, "Removes a key's expiry."),
        ["unlink"] = (Generic, "Deletes keys; atomic per shard."),
        ["touch"] = (Generic, "Counts which of the keys exist; atomic per shard."),
        ["multi"] = (Transactions, "Begins a transaction on one shard."),
        ["exec"] = (Transactions, "Executes the transaction."),
        ["discard"] = (Transactions, "Drops the transaction."),
        ["watch"] = (Transactions, "Aborts the next transaction if any of the keys changes."),
        ["unwatch"] = (Transactions, "Forgets watched keys."),
        ["scan"] = (Generic, "Iterates over the keys, shard by shard."),
        ["dbsize"] = (Server, "Counts the keys, shard by shard."),
        ["flushall"] = (Server, "Deletes all keys, shard by shard."),
    };

    /// <summary>The ACL category of the command's group, if it has one.</summary>
    public static string? CategoryOf(CommandSpec spec) => Lines[spec.Name].Group switch
    {
        Strings => "@string",
        Generic => "@keyspace",
        Transactions => "@transaction",
        Connection => "@connection",
        _ => null,
    };

    public static void Write(ref RespOutput output, CommandArguments arguments)
    {
        var wanted = new List<CommandSpec>();
        if (arguments.Count == 2) wanted.AddRange(CommandTable.All);
        for (int i = 2; i < arguments.Count; i++)
            if (CommandTable.Find(arguments[i]) is { } spec && !wanted.Contains(spec)) wanted.Add(spec);

        output.MapHeader(wanted.Count);
        foreach (var spec in wanted)
        {
            var (group, summary) = Lines[spec.Name];
            output.Bulk(spec.NameBytes);
            var syntax = CommandSyntax.Of(spec);
            output.MapHeader(syntax.Length == 0 ? 3 : 4);
            output.Bulk("summary"u8);
            output.Bulk(summary);
            output.Bulk("since"u8);
            output.Bulk("1.0.0"u8);
            output.Bulk("group"u8);
            output.Bulk(group);
            if (syntax.Length > 0) CommandSyntax.Write(ref output, syntax);
        }
    }
}
