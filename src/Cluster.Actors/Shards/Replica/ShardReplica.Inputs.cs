using Cluster.Actors.Peers;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Slots;
using Cluster.Actors.Topology;

namespace Cluster.Actors.Shards;

internal sealed partial class ShardReplica
{
    public ReplicaCore Core => _core;

    public bool Handle(object message)
    {
        switch (message)
        {
            case Wake:
                Drain();
                break;
            case ShardInbound inbound:
                Receive(inbound.From, inbound.Message);
                break;
            case Shards.StoreWork:
                StoreWork();
                break;
            case Shards.FlushMoved:
                FlushMoved();
                break;
            case EndBurst:
                EndBurstNow();
                break;
            case JoinOn:
                JoinRecord();
                break;
            case PeerUp up:
                LinkRestored(up.Node);
                break;
            case ShardVouched heartbeat:
                Vouched(heartbeat);
                break;
            case ShardDoubted:
                Doubted();
                break;
            case PeerBroken broken:
                LinkBroken(broken.Node, broken.Closed);
                break;
            case BatchRead read:
                BatchReadDone(read);
                break;
            case ValueFetch fetch:
                ValuesFetched(fetch);
                break;
            case FutureExpiryScan scan:
                ExpiryScanDone(scan);
                break;
            case ExpiryRead names:
                ExpiryReadDone(names);
                break;
            case LogRead read:
                LogReadDone(read);
                break;
            case StateSaved saved:
                StateSaved(saved);
                break;
            case CutFinished cut:
                CutFinished(cut.Error);
                break;
            case DivergenceMarked marked:
                DivergenceMarked(marked.Error);
                break;
            case FlushFailed failed:
                FlushFailed(failed.Cause);
                break;
            case FlushStalled { Cause: { } cause }:
                _journal.Warning($"writing waits: {cause.Message}. Writes are refused meanwhile; they go on by themselves");
                break;
            case FlushStalled:
                _journal.Info("writing goes on");
                break;
            case SnapshotWanted wanted:
                BeginSnapshot(wanted);
                break;
            case SnapshotReady ready:
                SnapshotReady(ready);
                break;
            case SnapshotFailed failed:
                SnapshotFailed(failed);
                break;
            case SnapshotFetched fetched:
                SnapshotFetched(fetched);
                break;
            case SnapshotBroken broken:
                SnapshotBroken(broken);
                break;
            case ShardTick:
                Tick();
                break;
            case HeldUp late:
                HeldUp(late.Micros);
                break;
            case Shards.NodeLeaves:
                NodeLeaves();
                break;
            case ShardPlacement placement:
                RegionsChanged(placement.Regions);
                PlacementChanged(placement.Nodes);
                break;
            case ShardRequest { Message: ProposeTopology proposal } request:
                Propose(proposal, request.ReplyTo);
                break;
            case ShardRequest { Message: ConfirmMetaLeadership question } request:
                Confirm(question, request.ReplyTo);
                break;
            case ShardRequest { Message: SlotRequest slot } request:
                Answer(slot, request.ReplyTo);
                break;
            case ShardRequest { Message: ReadRecords read } request:
                Read(read, request.ReplyTo);
                break;
            case ShardRequest { Message: HandOverShard } request:
                HandOver(request.ReplyTo);
                break;
            default:
                return false;
        }

        return true;
    }
}
