using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Serialization;
using Cluster.Actors.Peers.Security;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Wire;

/// <summary>
/// Serializes all control messages. The manifest is a name from <see cref="ControlMessages"/>, and unknown names are rejected before
/// parsing. Fields go by name through Hyperion behind a type filter. Untrusted input can therefore create only the types of
/// <see cref="ControlFields"/>, in bounded memory (<see cref="ControlBytes"/>).
/// Every failure is a <see cref="SerializationException"/> or an <see cref="ArgumentException"/>, which remoting logs and drops without
/// closing the association.
/// With a shared secret, a message ends with an HMAC of its name and bytes, and its manifest ends with '+'. An unauthenticated message is
/// not parsed: the receiver gets an <see cref="UnauthenticatedMessage"/> instead.
/// </summary>
internal sealed class ControlSerializer : SerializerWithStringManifest
{
    public const int SerializerId = 104;

    /// <summary>The message size limit. Remoting's maximum-frame-size is no larger.</summary>
    public const int BytesMax = 4 * 1024 * 1024;

    private const char ProvenMark = '+';

    // Akka's HyperionSerializer writes the same bytes, but cannot read from a guarded stream and so trusts declared lengths.
    private static readonly Lazy<Hyperion.Serializer> Fields = new(() => new Hyperion.Serializer(Hyperion.SerializerOptions.Default
        .WithTypeFilter(ControlTypeFilter.Instance)
        .WithDisallowUnsafeType(true)
        .WithPreserveObjectReferences(false) // a message is a tree
        .WithVersionTolerance(false))); // named fields already provide it

    private readonly SharedSecrets _secrets;

    public ControlSerializer(ExtendedActorSystem system) : base(system)
    {
        var setup = system.Settings.Setup.Get<SharedSecretsSetup>();
        _secrets = setup.HasValue ? setup.Value.Secrets : new SharedSecrets();
    }

    public override int Identifier => SerializerId;

    public override string Manifest(object o) => IsProven(o) ? NameOf(o) + ProvenMark : NameOf(o);

    public override byte[] ToBinary(object obj)
    {
        string name = NameOf(obj);
        if (ControlMessages.ShapeOf(name) is not { } shape) throw new ArgumentException($"{obj.GetType()} is not a control message");
        byte[] bytes;
        try
        {
            using var stream = new MemoryStream();
            Fields.Value.Serialize(shape.Write(obj), stream);
            bytes = stream.ToArray();
        }
        catch (Exception e) when (e is not SerializationException)
        {
            throw new SerializationException($"cannot write a {obj.GetType().Name}: {e.Message}", e);
        }

        if (bytes.Length > BytesMax - SharedSecrets.ProofBytes)
            throw new SerializationException($"a {obj.GetType().Name} of {bytes.Length} bytes exceeds {BytesMax}");
        return IsProven(obj) ? [.. bytes, .. _secrets.Prove(Proven(name, bytes))] : bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        bool proven = manifest.EndsWith(ProvenMark);
        if (proven) manifest = manifest[..^1];
        if (bytes.Length > BytesMax) throw new WireFormatException($"a '{manifest}' of {bytes.Length} bytes exceeds {BytesMax}");
        if (!proven && _secrets.AreNeeded && ControlMessages.ShapeOf(manifest) != SecretRefusedShape)
            return new UnauthenticatedMessage(SecretProblem.SenderHasNone);
        if (proven)
        {
            if (!_secrets.AreNeeded) return new UnauthenticatedMessage(SecretProblem.ReceiverHasNone);
            int length = bytes.Length - SharedSecrets.ProofBytes;
            if (length < 0 || _secrets.Verify(Proven(manifest, bytes.AsSpan(0, length)), bytes.AsSpan(length)) is null)
                return new UnauthenticatedMessage(SecretProblem.TheyDiffer);
            bytes = bytes[..length];
        }

        var shape = ControlMessages.ShapeOf(manifest) ?? throw new WireFormatException($"unknown control message '{manifest}'");
        return Read(shape, bytes, manifest);
    }

    internal static object Read(RecordShape shape, byte[] bytes, string manifest)
    {
        try
        {
            return Fields.Value.Deserialize(new ControlBytes(bytes)) is ControlFields fields
                ? shape.Read(fields)
                : throw new WireFormatException($"a '{manifest}' has no fields");
        }
        catch (Exception e) when (e is not SerializationException)
        {
            throw new SerializationException($"cannot read a '{manifest}': {e.Message}", e);
        }
    }

    private static RecordShape SecretRefusedShape { get; } = RecordShape.Of(typeof(SecretRefused));

    private static string NameOf(object message) =>
        ControlMessages.NameOf(message.GetType())
            ?? throw new ArgumentException($"{message.GetType()} is not a control message of this version");

    /// <summary>A rejection is unsigned, because its receiver could not verify it.</summary>
    private bool IsProven(object message) => _secrets.AreNeeded && message is not SecretRefused;

    private static byte[] Proven(string name, ReadOnlySpan<byte> bytes)
    {
        // A zero terminates the name, so the encoding is unambiguous.
        var all = new byte[2 + Encoding.UTF8.GetByteCount(name) + bytes.Length];
        all[0] = (byte)LinkTranscript.Purpose.ControlMessage;
        int at = 1 + Encoding.UTF8.GetBytes(name, all.AsSpan(1));
        bytes.CopyTo(all.AsSpan(at + 1));
        return all;
    }
}
