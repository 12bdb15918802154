using System.Text;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Wire;
using ClusterConnections;

namespace Cluster.Shards.Resharding;

/// <summary>Sends a driver's commands, and repeats them through outages.</summary>
/// <param name="resume">Runs the driver's next step away from the shard that has replied.</param>
internal sealed class MoveClient(ShardRouter router, TimeProvider time, Action<Action> resume)
{
    private const int PauseMillisMax = 100;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private volatile bool _isStopped;

    public TimeProvider Time => time;

    /// <summary>Warns once of each command that outages hold up for long.</summary>
    public IShardLogger? Logger { get; init; }

    /// <summary>Thread-safe. The next command or pause throws <see cref="OperationCanceledException"/>.</summary>
    public void Stop() => _isStopped = true;

    /// <param name="beforeTry">May throw, to end the repetitions.</param>
    public async Task<MoveReply> AskAsync(int shard, MoveRequest request, Action? beforeTry = null) =>
        MoveReply.Of(await SendAsync(shard, request.AddTo, beforeTry).ConfigureAwait(false));

    /// <summary>Returns the reply's bytes. An error that is no outage throws <see cref="MoveRefusedException"/>.</summary>
    public async Task<byte[]> SendAsync(int shard, Action<CommandBatch> fill, Action? beforeTry = null)
    {
        var (began, hasWarned) = (time.GetTimestamp(), false);
        for (int tries = 1; ; tries++)
        {
            ThrowIfStopped();
            beforeTry?.Invoke();
            var (batch, done) = (CommandBatch.Rent(), new Completion(resume));
            (batch.Owner, batch.Policy) = (done, WritePolicy.Quorum);
            fill(batch);
            if (router.QueueOf(shard).Submit(batch)) await done.Task.ConfigureAwait(false);
            else batch.RefuseUnanswered(ShardQueue.FullError);
            var (isError, reply) = (batch.ReplyTo(0).Kind == ReplyKind.Error, batch.ReplyBytes(0).ToArray());
            batch.Release();
            if (!isError) return reply;
            string error = Encoding.UTF8.GetString(reply);
            // A replica whose storage has failed is reopened, and the others serve its shard meanwhile.
            if (RedisError.CodeOf(error) is not (RedisCode.TryAgain or RedisCode.Unknown or RedisCode.ClusterDown or RedisCode.Loading)
                && PeerErrors.CodeOf(error) != PeerError.StorageFailed)
                throw new MoveRefusedException($"shard {ShardId.TextOf(shard)} has answered: {error}");
            if (!hasWarned && (hasWarned = time.GetElapsedTime(began) > Patience))
                Logger?.Warning("the move waits for shard {Awaited}: {Cause}", ShardId.TextOf(shard), error);
            await PauseAsync(TimeSpan.FromMilliseconds(Math.Min(tries * tries, PauseMillisMax))).ConfigureAwait(false);
        }
    }

    public async Task PauseAsync(TimeSpan pause)
    {
        var done = new Completion(resume);
        using (time.CreateTimer(static state => ((Completion)state!).Completed(null!), done, pause, Timeout.InfiniteTimeSpan))
            await done.Task.ConfigureAwait(false);
        ThrowIfStopped();
    }

    private void ThrowIfStopped()
    {
        if (_isStopped) throw new OperationCanceledException();
    }

    private sealed class Completion(Action<Action> resume) : TaskCompletionSource, IBatchOwner
    {
        public void Completed(CommandBatch batch) => resume(SetResult);
    }
}
