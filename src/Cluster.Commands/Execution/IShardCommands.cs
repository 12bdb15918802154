namespace Cluster.Commands;

/// <summary>Runs the commands that a script calls, as part of that script's record.</summary>
public interface IShardCommands
{
    /// <summary>Whether the script's user may run the command. <see cref="Run"/> checks that by itself.</summary>
    bool Allows(CommandInfo command, CommandArguments arguments);

    /// <summary>Appends the reply in that protocol. The caller has checked the arity. A key of another shard is an error.</summary>
    void Run(DataCommand command, CommandArguments arguments, int protocol, ReplyBuffer reply);

    /// <summary>Stages the message of PUBLISH or SPUBLISH, and writes the reply.</summary>
    void Publish(ref CommandCall call);

    /// <summary>Writes the reply of INFO or PUBSUB on the node that runs the script.</summary>
    void AskNode(ref CommandCall call);
}
