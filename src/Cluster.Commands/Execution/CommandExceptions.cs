namespace Cluster.Commands.Execution;

/// <summary>
/// The shard stops a command, to run it again from the start or to drop it. Nothing of it has taken effect. No handler may catch this.
/// </summary>
internal sealed class CommandInterruptedException() : Exception("the command was interrupted");

/// <summary>
/// A command has passed a limit, needs another shard, or was killed. The message is the client's error. It ends the whole transaction or
/// script, and nothing of that takes effect.
/// </summary>
internal sealed class CommandLimitException(string error) : Exception(error)
{
    internal bool NeedsAnotherShard { get; private init; }

    public static CommandLimitException NoMemory() =>
        new("OOM command not allowed: it needs more memory than the node has free (cluster.memory-limit)");

    /// <param name="remedy">The way that works.</param>
    internal static CommandLimitException WritesTooMuch(string remedy) =>
        new($"ERR the transaction is too large: one command, transaction or script writes at most 128 MiB, so {remedy}");

    /// <summary>One Redis would have run the command, so no script or transaction is written to go on without it.</summary>
    internal static CommandLimitException AnotherShard(string error) => new(error) { NeedsAnotherShard = true };
}
