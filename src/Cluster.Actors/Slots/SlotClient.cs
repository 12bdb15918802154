using System.Globalization;
using System.Text;
using Cluster.Actors.Shards;

namespace Cluster.Actors.Slots;

/// <param name="Error">A RESP error text, or null on success.</param>
/// <param name="Restart">The first LSN that the slot retains; 0 if the slot no longer exists.</param>
public readonly record struct SlotReply(string? Error, long Restart);

/// <summary>Sends slot commands to shard leaders from any node, as a client connection would. Thread-safe.</summary>
public sealed class SlotClient(ShardRouter router)
{
    public int Shards => router.Shards;

    public Task<SlotReply> Ask(int shard, string name, SlotCommand command)
    {
        Span<byte> value = stackalloc byte[SlotCommand.Bytes];
        command.Write(value);
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.ReplicationSlot, Encoding.UTF8.GetBytes(name), value);
        return Submit(shard, batch);
    }

    internal Task<SlotReply> Submit(int shard, CommandBatch batch)
    {
        var call = new Call();
        batch.Owner = call;
        if (router.QueueOf(shard).Submit(batch)) return call.Task;
        batch.Release();
        return Task.FromResult(new SlotReply("TRYAGAIN the shard cannot accept commands right now", 0));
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
                ReplyKind.Bulk => new SlotReply(null, long.Parse(text, CultureInfo.InvariantCulture)),
                _ => new SlotReply(null, 0),
            });
        }
    }
}
