using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Topology;
using Purpose = Cluster.Actors.Peers.Security.LinkTranscript.Purpose;

namespace Cluster.Actors.Peers;

/// <summary>
/// The link handshake. Either end may start it, or both at once. With a shared secret both authenticate first (see LinkTranscript). Each
/// successful handshake yields keys: the newest seal frames, and the previous ones still verify frames in flight.
/// </summary>
public sealed partial class PeerLink
{
    /// <summary>The maximum number of open challenges. An attacker can evict the peer's, which only makes the peer retry.</summary>
    private const int ChallengesMax = 8;

    private readonly Queue<(IActorRef Asker, long Attempt, LinkTranscript Transcript)> _challenged = [];
    private bool _awaitsAnswer;
    private Guid _nonce;
    private LinkTranscript? _asking;
    private FrameSeal? _seal;
    private FrameSeal? _earlierSeal;

    private void SayHello()
    {
        if (_remote is not null) return;
        _attempt++;
        _awaitsAnswer = false;
        _asking = null;
        _nonce = _settings.Secrets.AreNeeded ? LinkTranscript.NewNonce() : Guid.Empty;
        var hello = new Hello(
            PeerProtocolVersion.Current, _settings.Lineage.ClusterId, _settings.Lineage.Generation, _settings.Node, _settings.NodeName,
            _settings.ProcessId, _address.Node, _attempt, _settings.ShardCount, _settings.Lineage.Recovery, _nonce, _settings.Levels,
            _settings.RequiredLevel());
        Context.ActorSelection($"{_address.Remote}/user/node/{PeerGate.Name}").Tell(hello, Self);
        var wait = _backOff.Next(_refusal, refused: _refusal.Length > 0);
        if (_refusal.Length == 0 && wait > UnreachableRetryMax) wait = UnreachableRetryMax;
        Timers.StartSingleTimer("hello", HelloTick.Instance, wait);
    }

    /// <summary>
    /// Each hello voids the one before, and on a slow line the next leaves before the answer is here.
    /// Any answer shows that the peer is reachable, so one attempt then gets the time that it needs.
    /// </summary>
    private void AwaitHandshake(long answeredAttempt)
    {
        if (_remote is not null || _awaitsAnswer || _refusal.Length > 0) return;
        if (answeredAttempt != _attempt) SayHello();
        _awaitsAnswer = true;
        Timers.StartSingleTimer("hello", HelloTick.Instance, _settings.SilenceMax);
    }

    private void OnHello(Hello hello)
    {
        NotePeerLevels(hello.Levels);
        if (!_settings.Secrets.AreNeeded)
        {
            // Reply first: frames that overtook the reply would be dropped as coming from an unknown sender.
            Sender.Tell(new HelloAccepted(_settings.Node, _settings.ProcessId, hello.Attempt, Levels: _settings.Levels), Self);
            Connect(Sender, hello.ProcessId, seal: null);
            return;
        }

        var transcript = new LinkTranscript(
            PeerProtocolVersion.Current, _settings.Lineage, hello.FromNode, hello.ProcessId, hello.Nonce, _settings.Node,
            _settings.ProcessId, LinkTranscript.NewNonce());
        if (_challenged.Count == ChallengesMax) _challenged.Dequeue();
        _challenged.Enqueue((Sender, hello.Attempt, transcript));
        Sender.Tell(new HelloChallenge(_settings.ProcessId, hello.Attempt, transcript.AnswererNonce), Self);
    }

    private void OnChallenge(HelloChallenge message)
    {
        AwaitHandshake(message.Attempt);
        if (message.Attempt != _attempt || _nonce == Guid.Empty || !_settings.Secrets.AreNeeded) return;
        _asking = new LinkTranscript(
            PeerProtocolVersion.Current, _settings.Lineage, _settings.Node, _settings.ProcessId, _nonce, _address.Node, message.ProcessId,
            message.Nonce);
        Sender.Tell(new HelloProof(message.Attempt, Convert.ToHexString(_settings.Secrets.Prove(_asking.For(Purpose.AskerProof)))), Self);
    }

    private void OnProof(HelloProof message)
    {
        for (int i = _challenged.Count; i > 0; i--)
        {
            var challenged = _challenged.Dequeue();
            if (challenged.Attempt != message.Attempt || !challenged.Asker.Equals(Sender))
            {
                _challenged.Enqueue(challenged);
                continue;
            }

            var transcript = challenged.Transcript;
            if (ProvenBy(transcript.For(Purpose.AskerProof), message.Proof) is not { } secret)
            {
                Sender.Tell(new HelloRefused(HelloRefusal.Secret,
                    $"{_settings.NodeName} has a different shared secret: set the same cluster.secret on both", message.Attempt), Self);
                return;
            }

            Sender.Tell(new HelloAccepted(_settings.Node, _settings.ProcessId, message.Attempt,
                Convert.ToHexString(SharedSecrets.Prove(secret, transcript.For(Purpose.AnswererProof))), _settings.Levels), Self);
            Connect(Sender, transcript.AskerProcess, new FrameSeal(secret, transcript, isAsker: false));
            return;
        }
    }

    private void OnAccepted(HelloAccepted message)
    {
        AwaitHandshake(message.Attempt);
        if (message.Attempt != _attempt) return;
        NotePeerLevels(message.Levels);
        if ((message.Levels ?? FeatureRange.Unsaid).RefusalOfOlder(_address.Name, _settings.RequiredLevel()) is { } tooOld)
        {
            if (_refusal != tooOld) _log.Error("no link with {Node} ({Address}): {Cause}", _address.Name, _address.Remote, tooOld);
            _refusal = tooOld;
            return;
        }

        if (!_settings.Secrets.AreNeeded)
        {
            Connect(Sender, message.ProcessId, seal: null);
        }
        else if (_asking is { } transcript && ProvenBy(transcript.For(Purpose.AnswererProof), message.Proof) is { } secret)
        {
            _asking = null;
            Connect(Sender, transcript.AnswererProcess, new FrameSeal(secret, transcript, isAsker: true));
        }
    }

    private void OnRefused(HelloRefused message)
    {
        if (message.Attempt != _attempt || _remote is not null) return;
        if (message.Reason == HelloRefusal.Unknown) return;
        if (_refusal != message.Text)
            _log.Error("{Node} ({Address}) rejected the link: {Cause}", _address.Name, _address.Remote, message.Text);
        _refusal = message.Text;
    }

    private byte[]? ProvenBy(byte[] transcript, string proof)
    {
        Span<byte> bytes = stackalloc byte[SharedSecrets.ProofBytes];
        bytes.Clear();
        // A malformed proof counts as a wrong one.
        if (proof.Length == 2 * SharedSecrets.ProofBytes) Convert.FromHexString(proof, bytes, out _, out _);
        return _settings.Secrets.Verify(transcript, bytes);
    }

    private void TakeSeal(FrameSeal? seal)
    {
        _earlierSeal?.Dispose();
        _earlierSeal = _seal;
        _seal = seal;
    }

    private void DropSeals()
    {
        TakeSeal(null);
        TakeSeal(null);
    }

    /// <summary>P5. Returns the length of the frame's authenticated content, or 0 if it must be dropped.</summary>
    private int Unseal(PeerFrame frame)
    {
        var bytes = frame.Bytes;
        if (_seal is null) return bytes.Length > 0 && bytes[0] == PeerFrame.FormatVersion ? bytes.Length : 0;
        long session = FrameSeal.SessionOf(bytes);
        var seal = _seal.IsOf(session) ? _seal : _earlierSeal?.IsOf(session) == true ? _earlierSeal : null;
        return seal?.TryOpen(bytes) == true ? bytes.Length - FrameSeal.TrailerBytes : 0;
    }
}
