using System.Text;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Xunit;

namespace Cluster.Actors.Tests.Peers.Security;

public sealed class LinkSealsTests : IDisposable
{
    private const string Old = "the-old-secret-of-theirs", New = "the-new-secret-of-theirs";

    private readonly LinkSeals _seals = new();

    public void Dispose() => _seals.Drop();

    [Fact]
    public void The_keys_of_two_crossed_handshakes_open_frames_while_the_next_two_cross()
    {
        using var first = ShakeHands(Old);
        using var second = ShakeHands(Old);
        using var third = ShakeHands(New);
        using var fourth = ShakeHands(New);

        Assert.All([first, second, third, fourth], peer => Assert.True(Opens(peer)));
    }

    [Fact]
    public void Only_the_keys_of_a_removed_secret_are_dropped_as_outdated()
    {
        using var first = ShakeHands(Old);
        using var second = ShakeHands(New);
        using var third = ShakeHands(New);
        var secrets = new SharedSecrets(New);

        Assert.True(_seals.AreOutdated(secrets));
        Assert.True(_seals.TryDropOutdated(secrets));
        Assert.Equal((false, true, true), (Opens(first), Opens(second), Opens(third)));
        Assert.False(_seals.TryDropOutdated(new SharedSecrets(Old)));
    }

    /// <summary>Returns the peer's keys.</summary>
    private FrameSeal ShakeHands(string secret)
    {
        var transcript = new LinkTranscript(
            2, new ClusterLineage(Guid.NewGuid(), 0, Guid.Empty), Guid.NewGuid(), 1, LinkTranscript.NewNonce(), Guid.NewGuid(), 2,
            LinkTranscript.NewNonce());
        _seals.Take(new FrameSeal(Encoding.UTF8.GetBytes(secret), transcript, isAsker: false));
        return new FrameSeal(Encoding.UTF8.GetBytes(secret), transcript, isAsker: true);
    }

    private bool Opens(FrameSeal peer)
    {
        var bytes = new byte[PeerFrame.HeaderBytes + FrameSeal.TrailerBytes];
        peer.Seal(bytes);
        return _seals.Unseal(new PeerFrame(bytes)) == PeerFrame.HeaderBytes;
    }
}
