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

    /// <summary>Whether one of the two comes from a secret that has been removed.</summary>
    public bool AreOutdated(SharedSecrets secrets) => IsOutdated(Newest, secrets) || IsOutdated(_earlier, secrets);

    /// <summary>Returns false if the newest is outdated, so that the link must end.</summary>
    public bool TryDropOutdated(SharedSecrets secrets)
    {
        _earlier?.Dispose();
        _earlier = null;
        return !IsOutdated(Newest, secrets);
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

    private static bool IsOutdated(FrameSeal? seal, SharedSecrets secrets) => seal is not null && !secrets.StillHave(seal.Secret);
}
