namespace Cluster.Commands;

/// <summary>Runs the commands that a script calls, as part of that script's record.</summary>
public interface IShardCommands
{
    /// <summary>Null if the name is unknown, or if the command does not run on a shard.</summary>
    CommandInfo? Find(ReadOnlySpan<byte> name);

    /// <summary>Whether the script's user may run the command. <see cref="Run"/> checks that by itself.</summary>
    bool Allows(CommandInfo command, CommandArguments arguments);

    /// <summary>Appends the reply in that protocol. The caller has checked the arity. A key of another shard is an error.</summary>
    void Run(CommandInfo command, CommandArguments arguments, int protocol, ReplyBuffer reply);
}
