using Cluster.Shards.PubSub;

namespace Cluster.Actors.Peers;

// Carries the streams between the two nodes' brokers, and tells the broker whether the peer is reachable.
public sealed partial class PeerLink
{
    /// <summary>While records or commands wait, published messages get a fifth of the link.</summary>
    private const int OthersPerBrokerByte = 4;

    private PeerBroker _peerBroker = null!;
    private bool _hasBroker;

    /// <summary>The position in the link's stream from which the broker's next item goes before records and commands.</summary>
    private long _brokerTurnAt;

    private bool IsBrokerTurn => _outSent + _out.Length >= _brokerTurnAt || !(_port.HasBulk || IsLargeTurn);

    private void ReachBroker()
    {
        _status.Requests.Reached(piece => _port.Put(0, piece));
        if (_hasBroker) _peerBroker.Reached();
        else _peerBroker.Lost();
    }

    /// <summary>So an invalidation is not overtaken by the reply to its write.</summary>
    private void AppendBrokerItemsBeforeReply()
    {
        while (InFlightBytes < _settings.InFlightBytesMax && TryAppendBrokerItem(BrokerTurn.BeforeReply))
            if (_out.Length >= _settings.FrameBytesTarget / 2) SendFrame();
    }

    private bool TryAppendBrokerItem(BrokerTurn turn)
    {
        int itemAt = _out.Length;
        _out.U8((byte)PeerItemKind.BrokerStream);
        _out.I32(0);
        int lengthAt = _out.PlaceI32();
        int start = _out.Length;
        bool isWritten = _peerBroker.TryWrite(_out, turn);
        // An idle broker is asked again after a part's worth of other bytes, and not for every message.
        if (turn == BrokerTurn.Entries)
            _brokerTurnAt = _outSent + _out.Length + (isWritten ? OthersPerBrokerByte * (_out.Length - start) : PeerItem.PartBytesMax);
        if (!isWritten)
        {
            _out.Truncate(itemAt);
            return false;
        }

        _out.PatchI32(lengthAt, _out.Length - start);
        _outItems++;
        return true;
    }
}
