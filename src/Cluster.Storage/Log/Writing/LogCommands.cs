using System.Diagnostics.CodeAnalysis;

namespace Cluster.Storage.Log.Writing;

/// <summary>
/// Queues infrequent work for the writer: truncate, release, close. Any thread adds; the lane takes. Commands that depend on earlier
/// records run in order. The others, such as a release that frees space, go first.
/// </summary>
internal sealed class LogCommands
{
    private readonly Queue<LogCommand> _inOrder = new();
    private readonly Queue<LogCommand> _atOnce = new();

    public void Add(LogCommand command)
    {
        lock (_inOrder)
            (command.When == CommandTime.AtOnce ? _atOnce : _inOrder).Enqueue(command);
    }

    /// <summary>Returns the next command, which stays queued until <see cref="Remove"/>.</summary>
    public bool TryPeek([NotNullWhen(true)] out LogCommand? command)
    {
        lock (_inOrder)
            return _atOnce.TryPeek(out command) || _inOrder.TryPeek(out command);
    }

    public void Remove(LogCommand command)
    {
        lock (_inOrder)
            (command.When == CommandTime.AtOnce ? _atOnce : _inOrder).Dequeue();
    }
}

internal enum CommandTime
{
    /// <summary>After all earlier records are written and synced, however long that takes.</summary>
    InOrder,

    /// <summary>In order, but does not wait for a full disk: earlier commands are then rejected.</summary>
    InOrderEvenIfStalled,

    /// <summary>In the next round, ahead of any backlog.</summary>
    AtOnce,
}

/// <summary>A command that runs on the log's lane.</summary>
/// <param name="When">How the command is ordered relative to writes.</param>
/// <param name="IsDue">
/// Whether all earlier records are written. Evaluated on the lane: the command may arrive during a round that began before its records were
/// offered, and the owner may have reopened an offered batch.
/// </param>
/// <param name="Run">
/// Receives null, or the reason why it must not run. Returns null when it has finished or failed, or a transient error to be retried later.
/// </param>
internal sealed record LogCommand(CommandTime When, Func<bool> IsDue, Func<StorageFailedException?, StorageFailedException?> Run);
