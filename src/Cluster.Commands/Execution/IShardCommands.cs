namespace Cluster.Commands.Execution;

/// <summary>Runs the commands that a script calls, as part of that script's record.</summary>
internal interface IShardCommands
{
    /// <summary>Whether the script's user may run the command. <see cref="Run"/> checks that by itself.</summary>
    bool Allows(CommandInfo command, CommandArguments arguments);

    /// <summary>Appends the reply in that protocol. The caller has checked the arity. A key of another shard is an error.</summary>
    void Run(DataCommand command, CommandArguments arguments, int protocol, ReplyBuffer reply);

    /// <summary>Stages the message of PUBLISH or SPUBLISH, and writes the reply.</summary>
    void Publish(ref CommandCall call);

    /// <summary>Writes the reply of INFO or PUBSUB on the node that runs the script.</summary>
    void AskNode(ref CommandCall call);

    /// <summary>Reads a key of scripts or functions from the shard that has them. Returns false if that is this one.</summary>
    /// <param name="isImmutable">The key is a hash of its value.</param>
    internal bool TryReadCode(ReadOnlySpan<byte> key, bool isImmutable, out byte[]? value)
    {
        value = null;
        return false;
    }
}
