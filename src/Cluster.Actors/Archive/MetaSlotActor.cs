using Akka.Actor;
using Akka.Event;
using Cluster.Archive.Upload;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using ClusterConnections;

namespace Cluster.Actors.Archive;

/// <summary>
/// Takes the archiver's place on a node without an archive (/user/node/archiver). No client reaches the slots of the meta shard. So its
/// leader drops the archive's slot there once no data shard has it, which is how the cluster stores that its archive has ended.
/// An archiver that starts later creates the slot again.
/// </summary>
internal sealed class MetaSlotActor(NodeContext node, NodeShards shards) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private bool _isAsking;

    public ITimerScheduler Timers { get; set; } = null!;

    private bool HasSlot => shards.Directory[ShardId.Meta] is { State: ShardState.Leading } cell
        && cell.Slots.Slots.Any(static one => one.Slot.Name == ArchiveSource.SlotName);

    public static Props Props(NodeContext node, NodeShards shards) => Akka.Actor.Props.Create(() => new MetaSlotActor(node, shards));

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Look), new Look(), Interval);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Look: OnLook(); break;
            case SlotReply[] replies: OnReplies(replies); break;
            case SlotAnswer: break; // The next look shows whether the slot is gone.
            case Status.Failure failure: OnFailure(failure); break;
            default: Unhandled(message); break;
        }
    }

    private void OnLook()
    {
        if (_isAsking || !node.HasNewestSettings() || !HasSlot) return;
        _isAsking = true;

        // An advance to LSN 0 changes nothing.
        var (client, probe) = (new SlotClient(shards.Router), SlotCommand.Advance(0, now: false));
        Task.WhenAll(client.Map.Serving.Select(shard => client.Ask(shard, ArchiveSource.SlotName, probe))).PipeTo(Self);
    }

    private void OnReplies(SlotReply[] replies)
    {
        _isAsking = false;
        if (Array.TrueForAll(replies, static reply => reply.Code == RedisCode.NoSlot))
            node.MetaShard?.Tell(new DropSlot(ArchiveSource.SlotName), Self);
    }

    private void OnFailure(Status.Failure failure)
    {
        _isAsking = false;
        _log.Error(failure.Cause, "cannot ask the data shards for the archive's slot; retrying");
    }

    private sealed record Look;
}
