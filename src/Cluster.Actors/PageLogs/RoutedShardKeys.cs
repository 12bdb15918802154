using System.Text;
using Cluster.Actors.Shards;
using Cluster.Actors.Shards.Core;

namespace Cluster.Actors.PageLogs;

/// <summary>Reaches a shard through the router, as a client connection does. Writes always wait for a quorum.</summary>
internal sealed class RoutedShardKeys(ShardRouter router, int shard) : IShardKeys
{
    public Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local)
    {
        var batch = CommandBatch.Rent();
        batch.ReadOnly = local;
        foreach (byte[] key in keys) batch.Add(CommandKind.Get, key);
        return SubmitAsync(batch);
    }

    public Task SetAsync(byte[] key, byte[] value)
    {
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Set, key, value);
        return SubmitAsync(batch);
    }

    public async Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes)
    {
        var batch = CommandBatch.Rent();
        if (changes.Count > 0)
        {
            var commands = CommandBatch.Rent();
            foreach (var (key, value) in changes)
                commands.Add(value is null ? CommandKind.Delete : CommandKind.Set, key, value.GetValueOrDefault().Span);
            batch.BeginTransaction(watches: 1, writes: true);
            batch.AddWatch(guard, token);
            batch.EndTransaction(commands);
            commands.Release();
        }

        // In this order: a change between the two invalidates the token.
        batch.Add(CommandKind.Watch, guard);
        batch.Add(CommandKind.Get, guard);
        var replies = await SubmitAsync(batch).ConfigureAwait(false);
        return new WatchedValue(replies[^1], WatchToken.Read(replies[^2]));
    }

    private async Task<byte[]?[]> SubmitAsync(CommandBatch batch)
    {
        var call = new Call();
        batch.Owner = call;
        batch.Policy = WritePolicy.Quorum;
        try
        {
            if (!router.QueueOf(shard).Submit(batch)) throw Unavailable("its queue is full, or it is not running");
            await call.Task.ConfigureAwait(false);
            var replies = new byte[]?[batch.Count];
            for (int i = 0; i < replies.Length; i++)
            {
                var kind = batch.ReplyTo(i).Kind;
                if (kind == ReplyKind.Error) throw Unavailable(Encoding.UTF8.GetString(batch.ReplyBytes(i)));
                if (kind == ReplyKind.Bulk) replies[i] = batch.ReplyBytes(i).ToArray();
            }

            return replies;
        }
        finally
        {
            batch.Release();
        }
    }

    private PageLogException Unavailable(string cause) => new(PageLogProblem.Unavailable, $"shard {shard}: {cause}");

    private sealed class Call() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IBatchOwner
    {
        public void Completed(CommandBatch batch) => SetResult();
    }
}
