namespace Cluster.Actors.Peers.Security;

/// <summary>
/// The keys of a link's last handshakes. Both ends may start one at the same time, so the peer may send with either of the last two.
/// It goes on doing so while the next two are under way.
/// </summary>
internal sealed class LinkSeals
{
    private const int KeptMax = 4;

    /// <summary>The newest is first.</summary>
    private readonly List<FrameSeal> _kept = [];

    /// <summary>Null without a shared secret.</summary>
    public FrameSeal? Newest => _kept is [var newest, ..] ? newest : null;

    public void Take(FrameSeal? seal)
    {
        if (seal is null) Drop();
        else _kept.Insert(0, seal);
        if (_kept.Count > KeptMax) DropAt(KeptMax);
    }

    /// <summary>Whether one of them comes from a secret that has been removed.</summary>
    public bool AreOutdated(SharedSecrets secrets)
    {
        foreach (var seal in _kept)
            if (!secrets.StillHave(seal.Secret)) return true;
        return false;
    }

    /// <summary>Returns false if the newest is outdated, so that the link must end.</summary>
    public bool TryDropOutdated(SharedSecrets secrets)
    {
        for (int i = _kept.Count - 1; i > 0; i--)
            if (!secrets.StillHave(_kept[i].Secret)) DropAt(i);
        return !AreOutdated(secrets);
    }

    public void Drop()
    {
        while (_kept.Count > 0) DropAt(0);
    }

    /// <summary>PeerLink.P5. Returns the length of the frame's authenticated content, or 0 if it must be dropped.</summary>
    public int Unseal(PeerFrame frame)
    {
        var bytes = frame.Bytes;
        if (Newest is null) return bytes.Length > 0 && bytes[0] == PeerFrame.FormatVersion ? bytes.Length : 0;
        long session = FrameSeal.SessionOf(bytes);
        foreach (var seal in _kept)
            if (seal.IsOf(session)) return seal.TryOpen(bytes) ? bytes.Length - FrameSeal.TrailerBytes : 0;
        return 0;
    }

    private void DropAt(int index)
    {
        _kept[index].Dispose();
        _kept.RemoveAt(index);
    }
}
