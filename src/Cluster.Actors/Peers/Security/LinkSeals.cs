namespace Cluster.Actors.Peers.Security;

/// <summary>
/// The keys of a link's last two handshakes. Both ends may start one at the same time, so frames with the earlier keys can still arrive.
/// </summary>
internal sealed class LinkSeals
{
    private FrameSeal? _earlier;

    /// <summary>Null without a shared secret.</summary>
    public FrameSeal? Newest { get; private set; }

    public void Take(FrameSeal? seal)
    {
        _earlier?.Dispose();
        _earlier = Newest;
        Newest = seal;
    }

    public void Drop()
    {
        Take(null);
        Take(null);
    }

    /// <summary>PeerLink.P5. Returns the length of the frame's authenticated content, or 0 if it must be dropped.</summary>
    public int Unseal(PeerFrame frame)
    {
        var bytes = frame.Bytes;
        if (Newest is null) return bytes.Length > 0 && bytes[0] == PeerFrame.FormatVersion ? bytes.Length : 0;
        long session = FrameSeal.SessionOf(bytes);
        var seal = Newest.IsOf(session) ? Newest : _earlier?.IsOf(session) == true ? _earlier : null;
        return seal?.TryOpen(bytes) == true ? bytes.Length - FrameSeal.TrailerBytes : 0;
    }
}
