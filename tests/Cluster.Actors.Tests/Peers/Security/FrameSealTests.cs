using Cluster.Actors.Peers.Security;
using Xunit;
using Purpose = Cluster.Actors.Peers.Security.LinkTranscript.Purpose;

namespace Cluster.Actors.Tests.Peers.Security;

/// <summary>Frame authentication against replayed, modified and reflected frames.</summary>
public sealed class FrameSealTests : IDisposable
{
    private static readonly byte[] Secret = new byte[32];

    private readonly LinkTranscript _transcript = new(
        2, new ClusterLineage(Guid.NewGuid(), 0, Guid.Empty), Guid.NewGuid(), 1, LinkTranscript.NewNonce(), Guid.NewGuid(), 2,
        LinkTranscript.NewNonce());

    private readonly FrameSeal _asker;
    private readonly FrameSeal _answerer;

    public FrameSealTests()
    {
        _asker = new FrameSeal(Secret, _transcript, isAsker: true);
        _answerer = new FrameSeal(Secret, _transcript, isAsker: false);
    }

    public void Dispose()
    {
        _asker.Dispose();
        _answerer.Dispose();
    }

    [Fact]
    public void Replayed_and_reordered_frames_are_rejected()
    {
        var frames = new[] { Frame(_asker), Frame(_asker), Frame(_asker) };
        Assert.True(_answerer.TryOpen(frames[0]));
        Assert.False(_answerer.TryOpen(frames[0]));
        Assert.True(_answerer.TryOpen(frames[2]));
        Assert.False(_answerer.TryOpen(frames[1]));
    }

    [Fact]
    public void A_modified_frame_is_rejected_and_does_not_affect_later_frames()
    {
        var frame = Frame(_asker);
        for (int at = 0; at < frame.Length; at++)
        {
            frame[at] ^= 1;
            Assert.False(_answerer.TryOpen(frame) && _answerer.IsOf(FrameSeal.SessionOf(frame)), $"byte {at}");
            frame[at] ^= 1;
        }

        Assert.True(_answerer.TryOpen(frame));
    }

    [Fact]
    public void Reflected_frames_and_frames_of_another_link_are_rejected()
    {
        Assert.False(_asker.TryOpen(Frame(_asker)));
        using var other = new FrameSeal(Secret, _transcript with { AskerNonce = LinkTranscript.NewNonce() }, isAsker: true);
        var frame = Frame(other);
        Assert.False(_answerer.IsOf(FrameSeal.SessionOf(frame)));
        Assert.False(_answerer.TryOpen(frame));
    }

    [Fact]
    public void A_proof_is_valid_only_for_its_role_nodes_and_lineage()
    {
        var secrets = new SharedSecrets("0123456789abcdef0123456789abcdef");
        var proof = secrets.Prove(_transcript.For(Purpose.AskerProof));
        Assert.NotNull(secrets.Verify(_transcript.For(Purpose.AskerProof), proof));
        Assert.Null(secrets.Verify(_transcript.For(Purpose.AnswererProof), proof));
        Assert.Null(
            secrets.Verify(
                (_transcript with { Asker = _transcript.Answerer, Answerer = _transcript.Asker }).For(Purpose.AskerProof), proof));
        Assert.Null(
            secrets.Verify((_transcript with { Lineage = _transcript.Lineage.Recovered(Guid.NewGuid()) }).For(Purpose.AskerProof), proof));
        Assert.Null(secrets.Verify(_transcript.For(Purpose.AskerProof), []));
    }

    [Fact]
    public void The_previous_secret_is_accepted_during_rotation_and_a_short_one_is_rejected()
    {
        var old = new SharedSecrets("the-former-secret");
        var both = new SharedSecrets("# since May\nthe-newest-secret\nthe-former-secret\n");
        var message = _transcript.For(Purpose.AskerProof);
        Assert.NotNull(both.Verify(message, old.Prove(message)));
        Assert.Null(old.Verify(message, both.Prove(message)));
        Assert.True(both.Contain("the-former-secret"u8));
        Assert.False(both.Contain("the-former-secre"u8));
        Assert.Throws<FormatException>(() => both.Replace("short"));
        Assert.True(both.AreNeeded);
        Assert.False(new SharedSecrets("").AreNeeded);
    }

    private static byte[] Frame(FrameSeal seal)
    {
        var frame = new byte[40 + FrameSeal.TrailerBytes];
        seal.Seal(frame);
        return frame;
    }
}
