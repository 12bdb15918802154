using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.Batches.Waiting;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// A connection's blocking command (docs/design/blocking.md). It ends its round, so that later commands do not run while it waits. Other
/// threads end the wait, when the client leaves or the node stops.
/// </summary>
internal sealed class ClientWaits(CommandRouter router) : IWaitingClient
{
    private BlockedCall? _blocked;
    private int _endOfWaits;

    /// <summary>The connection's blocking command, until it has its reply. Any thread.</summary>
    public BlockedCall? Blocked => Volatile.Read(ref _blocked) is { IsDone: false } call ? call : null;

    private ClientSession Session => router.Session;

    private ReplyRound Round => router.Round;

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
        Session.BlockingKeys?.Clear();
        var queue = router.Backend!.Router.QueueOf(Round.ShardOf(batch));
        var call = Round.Batch(batch).Blocked = new BlockedCall(queue, timeoutMillis, Round.Blocks ? _blocked : null, this);
        Interlocked.Exchange(ref _blocked, call);
        Round.Blocks = true;
        Round.SealUntilAnswered();
        if (Volatile.Read(ref _endOfWaits) == 0) return;
        call.End((WaitEnd)_endOfWaits);
        Session.Closing = true;
    }

    /// <summary>Like <see cref="KeyRouter.Call"/>, for a command with <see cref="CommandTraits.Blocking"/>.</summary>
    public void CallOrBlock(DataCommand command, CommandArguments arguments)
    {
        long? timeout = router.IsCollecting ? null : BlockingCalls.TimeoutOf(command, arguments);
        if (timeout is not null && router.IsNamed)
        {
            router.Fail("ERR a blocking command cannot be a session write"u8);
            return;
        }

        int batches = Round.Batches;
        router.Keys.Call(command, arguments);
        if (timeout is not { } millis || Round.Batches == batches) return;
        Block(batches, millis);
        (Session.BlockingKeys ??= new BlockingKeys()).Add(router.Database, arguments, router.KeysOf(command, arguments));
    }

    /// <summary>The reader runs no command meanwhile, so only the user's rules can change.</summary>
    string? IWaitingClient.RefusalOf(CommandArguments command)
    {
        if (Session.User.Restrictions?.Check(CommandTable.Find(command[0])!, command, [], Session.Database) is not { } denial)
            return null;
        new CommandAdmission(router).Log(denial, command);
        return "NOPERM " + denial.Describe(Session.User.Rules.Name, command, namesObject: false);
    }
}
