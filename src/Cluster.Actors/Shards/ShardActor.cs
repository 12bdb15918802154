using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Topology;
using Cluster.Shards.Contracts;
using Cluster.Shards.Host;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Slots;

namespace Cluster.Actors.Shards;

/// <summary>Runs a <see cref="ShardHost"/> on Akka: it supplies the mailbox, the logger, the event stream and reply addresses.</summary>
internal sealed class ShardActor : UntypedActor
{
    private readonly ShardHost _host;
    private readonly int _shard;

    public ShardActor(ShardServices services, LocalShard local)
    {
        _shard = local.Shard;
        _host = new ShardHost(services, local, new ActorMailbox(Self), new ShardLogger(Context.GetLogger(), _shard));
    }

    public static Props Props(ShardServices services, LocalShard local) => Akka.Actor.Props.Create(() => new ShardActor(services, local));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(PeerUp));
        Context.System.EventStream.Subscribe(Self, typeof(PeerBroken));
        Context.System.EventStream.Subscribe(Self, typeof(TopologySnapshot));
        _host.Start();
    }

    protected override void PostStop() => _host.Stop();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ProposeTopology or ConfirmMetaLeadership or SlotRequest or ReadRecords or TransferBeforeLeaving or OfferLeadership:
            case BeginCopy:
                _host.Receive(new ShardRequest(message, new ActorMailbox(Sender)));
                break;
            case TopologySnapshot topology:
                _host.Receive(ShardPlacement.Of(_shard, topology));
                break;
            case SubscribeTopology subscribe:
                _host.Meta?.Subscribe(new ActorMailbox(Context.Watch(subscribe.Subscriber)));
                break;
            case Terminated terminated:
                _host.Meta?.Unsubscribe(new ActorMailbox(terminated.ActorRef));
                break;
            case StopShard:
                Context.Stop(Self);
                break;
            default:
                if (!_host.Receive(message)) Unhandled(message);
                break;
        }
    }

    private sealed record ActorMailbox(IActorRef Actor) : IShardMailbox
    {
        public void Post(object message) => Actor.Tell(message, ActorRefs.NoSender);
    }
}
