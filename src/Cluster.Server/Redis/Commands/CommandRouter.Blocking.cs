using Cluster.Server.Redis.Diagnostics;

namespace Cluster.Server.Redis.Commands;

// A command that may wait has a round of its own (docs/design/blocking.md). So earlier replies are sent, and later commands do not run.
internal sealed partial class CommandRouter : IWaitingClient
{
    private BlockedCall? _blocked;
    private int _endOfWaits;
    private bool _hasCommands;

    /// <summary>The connection's blocking command, until it has its reply. Any thread.</summary>
    public BlockedCall? Blocked => Volatile.Read(ref _blocked) is { IsDone: false } call ? call : null;

    /// <summary>Any thread. Ends the current wait and all later ones. Returns true if there is a current one.</summary>
    public bool EndWaits(WaitEnd reason)
    {
        Interlocked.CompareExchange(ref _endOfWaits, (int)reason, 0);
        if (Blocked is not { } call) return false;
        call.End(reason);
        return true;
    }

    /// <summary>Makes a batch of the current command wait. A command for several shards calls this for each.</summary>
    public void Block(int batch, long timeoutMillis)
    {
        session.BlockingKeys?.Clear();
        var queue = Backend!.Router.QueueOf(_round.ShardOf(batch));
        var call = _round.Batch(batch).Blocked = new BlockedCall(queue, timeoutMillis, _round.Blocks ? _blocked : null, this);
        Interlocked.Exchange(ref _blocked, call);
        _round.Blocks = true;
        _round.SealUntilAnswered();
        if (Volatile.Read(ref _endOfWaits) == 0) return;
        call.End((WaitEnd)_endOfWaits);
        session.Closing = true;
    }

    /// <summary>Like <see cref="Call"/>, for a command with <see cref="CommandTraits.Blocking"/>.</summary>
    public void CallOrBlock(DataCommand command, CommandArguments arguments)
    {
        long? timeout = _collecting ? null : BlockingCalls.TimeoutOf(command, arguments);
        if (timeout is not null && IsNamed)
        {
            Fail("ERR a blocking command cannot be a session write"u8);
            return;
        }

        int batches = _round.Batches;
        Call(command, arguments);
        if (timeout is not { } millis || _round.Batches == batches) return;
        Block(batches, millis);
        (session.BlockingKeys ??= new BlockingKeys()).Add(Database, arguments, KeysOf(command, arguments));
    }

    /// <summary>The reader runs no command meanwhile, so only the user's rules can change.</summary>
    string? IWaitingClient.RefusalOf(CommandArguments command)
    {
        if (session.User.Restrictions?.Check(CommandTable.Find(command[0])!, command, [], session.Database) is not { } denial)
            return null;
        Log(denial, command);
        return "NOPERM " + denial.Describe(session.User.Rules.Name, command, namesObject: false);
    }

    private bool MustWaitToBlock(CommandSpec? spec, CommandArguments arguments)
    {
        bool followsOthers = _hasCommands;
        _hasCommands = true;
        return followsOthers && Transaction is not { IsOpen: true } && spec is not null && spec.Accepts(arguments.Count)
            && BlockingCalls.TimeoutOf(spec, arguments) is not null;
    }
}
