using Cluster.Actors.PubSub;

namespace Cluster.Actors.Peers;

// Carries the streams between the two nodes' brokers, and tells the broker whether the peer is reachable.
public sealed partial class PeerLink
{
    private PeerBroker _peerBroker = null!;
    private bool _hasBroker;

    private void ReachBroker()
    {
        _status.Requests.Reached(piece => _port.Put(0, piece));
        if (_hasBroker) _peerBroker.Reached();
        else _peerBroker.Lost();
    }

    /// <summary>They go before the shards' messages, so an invalidation is not overtaken by the reply to its write.</summary>
    private void AppendBrokerItems(long inFlightBytesMax)
    {
        while (InFlightBytes < inFlightBytesMax)
        {
            int itemAt = _out.Length;
            _out.U8((byte)PeerItemKind.BrokerStream);
            _out.I32(0);
            int lengthAt = _out.PlaceI32();
            int start = _out.Length;
            if (!_peerBroker.TryWrite(_out))
            {
                _out.Truncate(itemAt);
                return;
            }

            _out.PatchI32(lengthAt, _out.Length - start);
            _outItems++;
            if (_out.Length >= _settings.FrameBytesTarget / 2) SendFrame();
        }
    }
}
