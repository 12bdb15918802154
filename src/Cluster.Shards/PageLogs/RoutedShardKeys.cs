using System.Text;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Threads;
using Cluster.Shards.Wire;
using ClusterConnections;

namespace Cluster.Shards.PageLogs;

/// <summary>
/// Reaches the shard of a hash slot of database 0 through the router, as a client connection does. Writes always wait for a quorum.
/// Invariant: a value comes from the shard that had the slot before and after the read. This matters for a key that each shard has.
/// </summary>
internal sealed class RoutedShardKeys(ShardRouter router, int slot) : IShardKeys
{
    public async Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local) => (await SubmitAsync((batch, _) =>
    {
        batch.ReadOnly = local;
        foreach (byte[] key in keys) batch.Add(CommandKind.Get, key);
    }, isRead: true).ConfigureAwait(false)).Replies;

    /// <summary>It is a transaction too, so that <see cref="PageLogWrites"/> knows its purpose.</summary>
    public Task SetAsync(byte[] key, byte[] value) =>
        SubmitAsync((batch, _) => AddTransaction(batch, guard: null, WatchToken.Unknown, [new(key, value)]));

    public async Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes)
    {
        var (replies, first) = await SubmitAsync((batch, isRepeated) =>
        {
            // After a move the token is invalid, so only the read is repeated.
            if (changes.Count > 0 && !isRepeated) AddTransaction(batch, guard, token, changes);
            // In this order: a change between the two invalidates the token.
            batch.Add(CommandKind.Watch, guard);
            batch.Add(CommandKind.Get, guard);
        }, isAdmitted: PageLogFormat.IsSqliteHead(guard)).ConfigureAwait(false);
        return new WatchedValue(replies[^1], WatchToken.Read(replies[^2]), WasRefused: first == ReplyKind.Nil);
    }

    private static void AddTransaction(CommandBatch batch, byte[]? guard, WatchToken token, IReadOnlyList<KeyChange> changes)
    {
        var commands = CommandBatch.Rent();
        foreach (var (key, value, _) in changes)
            commands.Add(value is null ? CommandKind.Delete : CommandKind.Set, key, value.GetValueOrDefault().Span);
        batch.Arguments.BeginTransaction(watches: guard is null ? 0 : 1, writes: true);
        if (guard is not null) batch.Arguments.AddWatch(guard, token);
        batch.Arguments.EndTransaction(commands);
        commands.Release();
    }

    private static byte[]?[] RepliesOf(CommandBatch batch, int shard, bool isRead)
    {
        var replies = new byte[]?[batch.Count];
        for (int i = 0; i < replies.Length; i++)
        {
            var kind = batch.ReplyTo(i).Kind;
            // A transaction's outcome stays in doubt, so only a plain read ends for good.
            if (kind == ReplyKind.Error && isRead && PeerErrors.CodeOf(batch.ReplyBytes(i)) == PeerError.ValueDamaged)
                throw PageLogException.Damaged(shard);
            if (kind == ReplyKind.Error && batch[i].IsWrite && !batch.Attempt.MayBeAppended && LacksRoom(batch.ReplyBytes(i)))
                throw PageLogException.Refused(shard, batch.ReplyBytes(i));
            if (kind == ReplyKind.Error) throw Unavailable(shard, Encoding.UTF8.GetString(batch.ReplyBytes(i)));
            if (kind == ReplyKind.Bulk) replies[i] = batch.ReplyBytes(i).ToArray();
        }

        return replies;
    }

    /// <summary>A failed store passes its shard on, and memory for work returns by itself. Neither is a lack of room.</summary>
    private static bool LacksRoom(ReadOnlySpan<byte> error) =>
        (RedisError.CodeOf(error), PeerErrors.CodeOf(error)) is (RedisCode.Misconf, PeerError.Other) or (_, PeerError.NoMemoryForKeys);

    private static PageLogException Unavailable(int shard, string cause) => new(PageLogProblem.Unavailable, $"shard {shard}: {cause}");

    /// <summary>Repeats the batch if the slot has moved meanwhile. Also returns the first reply of the first attempt.</summary>
    private async Task<(byte[]?[] Replies, ReplyKind First)> SubmitAsync(
        Action<CommandBatch, bool> fill, bool isRead = false, bool isAdmitted = false)
    {
        for (ReplyKind? first = null; ;)
        {
            var (batch, call, shard) = (CommandBatch.Rent(), new Call(isAdmitted), router.Map.ShardOf(0, slot));
            try
            {
                fill(batch, first is not null);
                (batch.Owner, batch.Policy) = (call, WritePolicy.Quorum);
                if (!router.QueueOf(shard).Submit(batch)) throw Unavailable(shard, "its queue is full, or it is not running");
                await call.Task.ConfigureAwait(false);
                first ??= batch.ReplyTo(0).Kind;
                if (router.Map.ShardOf(0, slot) == shard) return (RepliesOf(batch, shard, isRead), first.Value);
            }
            finally
            {
                batch.Release();
            }
        }
    }

    /// <summary>The caller's code never continues in the shard's turn.</summary>
    private sealed class Call(bool isAdmitted) : TaskCompletionSource, IBatchOwner, IThreadPoolWorkItem
    {
        private readonly BlockingCall? _waiting = BlockingCall.Current;

        public bool IsAdmitted => isAdmitted;

        public void Completed(CommandBatch batch)
        {
            if (_waiting is null) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            else _waiting.Post(this);
        }

        public void Execute() => SetResult();
    }
}
