using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Reading;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

/// <summary>
/// Decides where a batch stops for the size of its replies (docs/design/commands.md#large-replies). Owned by the shard's actor.
/// </summary>
internal sealed class ReplyLimiter(ShardStore store, ReplyMemory memory)
{
    /// <summary>Up to this size the keys of one MGET in a batch are read in one turn. The rest are <see cref="ResumedReads"/>.</summary>
    private const int JoinedBytesMax = KeyOperationFormat.ValueBytesMax;

    /// <summary>The limit for a batch without an allowance. It fits in one peer message.</summary>
    private const int BatchBytesMax = JoinedBytesMax + KeyOperationFormat.ValueBytesMax;

    /// <summary>The assumed reply size of a scan, which is unknown until it runs.</summary>
    private const int ScanBytes = 60 << 10;

    /// <summary>An ended chain matters only while its batches are in flight.</summary>
    private const int EndedMax = 512;

    /// <summary>The lanes of closed connections stay behind while a shortage lasts.</summary>
    private const int BuiltInVainMax = 16 << 10;

    private readonly HashSet<Chain> _ended = [];
    private readonly Queue<Chain> _endedInOrder = new();

    /// <summary>
    /// By the hash of a lane: the size of the reply that its last command has built in vain. That command comes again every few ms, and
    /// must not build it again while there is no room. Lanes that share a hash merely wait for each other.
    /// </summary>
    private readonly Dictionary<int, long> _builtInVain = [];

    private readonly record struct Chain(object? Lane, int Number, bool ReadOnly);

    /// <summary>Before the first command of a batch.</summary>
    /// <param name="isThrottled">It is a retry of which nothing is applied, and the shard takes no writes now.</param>
    public void Begin(CommandBatch batch, bool isThrottled = false)
    {
        if (isThrottled) EndChain(batch);
        if (batch.Attempt.FollowsDeferred || (_ended.Count > 0 && batch.Allowance.IsPresent && _ended.Contains(ChainOf(batch))))
            batch.Deferral.Begin(0);
    }

    /// <summary>False if the command must not be evaluated. It is deferred or refused then.</summary>
    public bool Admits(CommandBatch batch, int index, ValueFetch? fetched = null)
    {
        ref readonly var command = ref batch[index];
        if (!ReturnsBytes(command)) return true;
        long expected = batch.Replies.ExpectedBytes;
        if (index == 0 && command.IsJoined && batch.Allowance.IsPresent && !ResumedReads.TryContinue(store, batch)) return false;
        if (!MayDefer(batch, index))
        {
            if (expected <= JoinedBytesMax || expected + SizeOf(batch, index, fetched) <= BatchBytesMax) return true;
            batch.Replies.SetError(index, "TRYAGAIN the replies of the pipeline are too large: send fewer commands at once"u8);
            return false;
        }

        bool isJoined = index > 0 && command.IsJoined;
        if (expected >= (isJoined ? StepBytesOf(batch) : batch.Allowance.Bytes))
        {
            Defer(batch, index);
            if (isJoined) batch.Replies[index].Integer = ResumedReads.Mark(store, batch, index);
            return false;
        }

        if (command.Kind == CommandKind.Scan) batch.Replies.ColdBytes += ScanBytes;
        if (isJoined) return true;
        bool isShort = memory.IsShort;
        if (!isShort || _builtInVain.Count > BuiltInVainMax) _builtInVain.Clear();
        if (!isShort && !store.Memory.IsTight) return true;
        if (BuildsReply(command))
            return HasRoom(batch, index, index == 0 && _builtInVain.Remove(Lane.Of(batch).GetHashCode(), out long built) ? built : 0);
        long first = SizeOf(batch, index, fetched), bytes = first;
        for (int i = index + 1; i < batch.Count && batch[i].IsJoined; i++) bytes += SizeOf(batch, i, fetched);
        if (!HasRoom(batch, index, bytes)) return false;

        // The value is not leased, so the process itself must have room. The rest of a large MGET comes in later steps.
        long allocated = Math.Min(bytes, Math.Max(StepBytesOf(batch), first));
        if (allocated <= MemoryLease.SmallBytes || store.Memory.Admits(allocated + store.Memory.AwaitedBytes)) return true;
        Defer(batch, index);
        return false;
    }

    /// <summary>False if the node holds too many replies of that size. The command is deferred then.</summary>
    public bool HasRoom(CommandBatch batch, int index, long bytes)
    {
        if (!MayDefer(batch, index) || memory.AccountFor(batch.Replies.ExpectedBytes + bytes) is not { IsFull: true }) return true;
        if (bytes > 0 && BuildsReply(batch[index])) _builtInVain[Lane.Of(batch).GetHashCode()] = bytes;
        Defer(batch, index);
        return false;
    }

    /// <summary>After the last command of a batch.</summary>
    public void End(CommandBatch batch)
    {
        long expected = batch.Replies.ExpectedBytes;
        if (memory.AccountFor(expected) is { } account) batch.Replies.ChargeTo(account);
        if (batch.Allowance.IsPresent && expected >= batch.Allowance.Bytes) EndChain(batch);
    }

    /// <summary>The connection submits these commands again, and then the later batches of the chain.</summary>
    public void Defer(CommandBatch batch, int from)
    {
        Invariant.Check(from > batch.Attempt.AppliedThrough, "R11: an applied command is never deferred");
        batch.Deferral.Begin(from);
        EndChain(batch);
    }

    /// <summary>From now on, the batches of its chain are deferred instead of being begun.</summary>
    private void EndChain(CommandBatch batch)
    {
        if (!_ended.Add(ChainOf(batch))) return;
        _endedInOrder.Enqueue(ChainOf(batch));
        if (_ended.Count > EndedMax) _ended.Remove(_endedInOrder.Dequeue());
    }

    /// <summary>A command that lacks the head of its string is interrupted, and asks again with it.</summary>
    private int SizeOf(CommandBatch batch, int index, ValueFetch? fetched)
    {
        if (batch[index].Kind == CommandKind.Scan) return 0;
        var key = batch.ReadOnly
            ? store.Databases.CommittedKeyOf(batch[index].Database, batch.Key(index))
            : store.Databases.KeyOf(batch[index].Database, batch.Key(index));
        var lookup = batch.ReadOnly ? store.FindCommitted(key) : store.Find(key);
        int length = lookup.Found ? Math.Max(0, lookup.ValueLength(key.Length)) : 0;
        if (lookup.Tag == StringHead.Tag && new PagedStrings(store, !batch.ReadOnly, fetched).TryReadHead(key, lookup, out var head))
            length = head.Length;
        return batch.Arguments.RequestAt(index).RangeIn(length).Length;
    }

    private static bool MayDefer(CommandBatch batch, int index) => batch.Allowance.IsPresent && index > batch.Attempt.AppliedThrough;

    private static int StepBytesOf(CommandBatch batch) => MemoryBudget.Scale(JoinedBytesMax - BatchCodec.RepliesHeadBytes(batch.Count));

    private static Chain ChainOf(CommandBatch batch) => new(batch.Owner?.Lane, batch.Allowance.Chain, batch.ReadOnly);

    /// <summary>The size of its reply is known only when it has run.</summary>
    private static bool BuildsReply(in Command command) => command.Kind is CommandKind.Call or CommandKind.Transaction;

    private static bool ReturnsBytes(in Command command) => command.Kind switch
    {
        CommandKind.Get or CommandKind.GetRange or CommandKind.GetDelete or CommandKind.GetExpire => true,
        CommandKind.Scan or CommandKind.Transaction or CommandKind.Call => true,
        CommandKind.Set => (command.Flags & CommandFlags.ReturnOld) != 0,
        _ => false,
    };
}
