using System.Globalization;
using System.Text;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Wire;
using ClusterConnections;

namespace Cluster.Shards.Slots;

/// <param name="Error">A RESP error text, or null on success.</param>
/// <param name="Restart">The first LSN that the slot retains; 0 if the slot no longer exists.</param>
/// <param name="Source">What the slot follows, in the reply to an Origin, Mark or Demand. Empty for keys.</param>
internal readonly record struct SlotReply(string? Error, long Restart, string Source = "")
{
    public RedisCode Code => RedisError.CodeOf(Error);
}

/// <summary>Sends slot commands to shard leaders from any node, as a client connection would. Thread-safe.</summary>
internal sealed class SlotClient(ShardRouter router)
{
    private const int MoveAttemptsMax = 200;
    private static readonly TimeSpan MovePause = TimeSpan.FromMilliseconds(50);

    /// <summary>How many numbers shards have had. After a move, not all of those serve.</summary>
    public int Shards => router.Shards;

    /// <inheritdoc cref="ShardRouter.Databases"/>
    public int Databases => router.Databases;

    internal ShardMap Map => router.Map;

    /// <summary>The shards that serve, and the retired ones, whose feeds may not have been read to their end.</summary>
    internal static int[] WithFeeds(ShardMap map) => [.. map.Running.Where(shard => !map.Is(shard, ShardLife.Planned))];

    public async Task<SlotReply> Ask(int shard, string name, SlotCommand command)
    {
        if (!Map.Is(shard, ShardLife.Gone))
        {
            var reply = await Submit(shard, BatchOf(name, command)).ConfigureAwait(false);
            if (reply.Error is null || !Map.Is(shard, ShardLife.Gone)) return reply;
        }

        return new SlotReply(command.Kind == SlotCommandKind.Drop ? null : SlotErrors.Describe(SlotVerdict.Sealed, name, shard, null), 0);
    }

    /// <summary>
    /// A consumer must finish a parent first, so its signs of life there count in the children. They also count in the children of those
    /// children's other parents, whose ends tell it to come here first. Nobody waits for the replies: the next sign replaces a lost one.
    /// </summary>
    internal void KeepChildrenActive(int parent, string name)
    {
        var map = Map;
        var parents = map.ChildrenOf(parent).SelectMany(child => map.ParentsOf(child)).Distinct();
        foreach (int child in parents.SelectMany(one => map.ChildrenOf(one)).Distinct().Where(map.Runs))
            _ = Submit(child, BatchOf(name, SlotCommand.Advance(0, now: false)));
    }

    /// <summary>Sends the command to the serving shards, and a drop also to the retired ones. It follows a move on its way.</summary>
    /// <param name="home">If given, only the shard with this hash slot of database 0 is asked.</param>
    internal async Task<(int Shard, SlotReply Reply)[]> AskAllAsync(
        string name, SlotCommand command, CancellationToken cancellation, int? home = null)
    {
        bool drops = command.Kind == SlotCommandKind.Drop;
        for (int attempt = 1; ; attempt++)
        {
            var map = Map;
            int[] shards = home is { } slot ? [map.ShardOf(0, slot)] : drops ? WithFeeds(map) : [.. map.Serving];
            var rows = await Task.WhenAll(shards.Select(async shard =>
            {
                var reply = await Ask(shard, name, command).ConfigureAwait(false);
                if (!drops || reply.Error is not null || !map.Is(shard, ShardLife.Serving)) return (Shard: shard, Reply: reply);
                // A drop after the seal leaves the slot in the children. Only another command shows a seal.
                var probe = await Ask(shard, name, SlotCommand.Advance(0, now: false)).ConfigureAwait(false);
                return (Shard: shard, Reply: probe.Code is RedisCode.None or RedisCode.NoSlot ? reply : probe);
            })).WaitAsync(cancellation).ConfigureAwait(false);
            bool isOvertaken = rows.Any(
                static row => row.Reply.Code == RedisCode.Sealed || PeerErrors.CodeOf(row.Reply.Error) == PeerError.SlotsMoving);
            if (!isOvertaken || attempt == MoveAttemptsMax) return rows;
            await Task.Delay(MovePause, cancellation).ConfigureAwait(false);
        }
    }

    internal Task<SlotReply> Submit(int shard, CommandBatch batch)
    {
        var call = new Call();
        batch.Owner = call;
        if (router.QueueOf(shard).Submit(batch)) return call.Task;
        batch.Release();
        return Task.FromResult(new SlotReply("TRYAGAIN the shard cannot accept commands right now", 0));
    }

    private static CommandBatch BatchOf(string name, SlotCommand command)
    {
        Span<byte> value = stackalloc byte[command.Bytes];
        command.Write(value);
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.ReplicationSlot, Encoding.UTF8.GetBytes(name), value);
        return batch;
    }

    /// <summary>Such commands are rare: an object for each is fine.</summary>
    private sealed class Call : IBatchOwner
    {
        private readonly TaskCompletionSource<SlotReply> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<SlotReply> Task => _done.Task;

        public void Completed(CommandBatch batch)
        {
            var kind = batch.ReplyTo(0).Kind;
            string text = Encoding.UTF8.GetString(batch.ReplyBytes(0));
            batch.Release();
            _done.SetResult(kind switch
            {
                ReplyKind.Error => new SlotReply(text, 0),
                ReplyKind.Bulk => Parse(text.Split(' ', 2)),
                _ => new SlotReply(null, 0),
            });
        }

        private static SlotReply Parse(string[] words) =>
            new(null, long.Parse(words[0], CultureInfo.InvariantCulture), words is [_, var source] ? source : "");
    }
}
