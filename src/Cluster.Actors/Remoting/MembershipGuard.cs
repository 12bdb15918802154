using System.Text;
using Akka.Serialization;

namespace Cluster.Actors.Remoting;

/// <summary>
/// Checks the messages of Akka.Cluster on one connection. They need no secret, and parsing one takes many times its size. Akka would log a
/// damaged one and go on reading.
/// </summary>
internal sealed class MembershipGuard(Serialization serialization, TimeProvider time)
{
    public const int SerializerId = 5;

    /// <summary>Gossip takes some hundred bytes for each node.</summary>
    public const int MessageBytesMax = 256 << 10;

    public const int BytesPerSecondMax = 4 << 20;

    private long _secondBegan = time.GetTimestamp();
    private int _bytes;

    /// <exception cref="InvalidDataException">No node sends such a message, or so many.</exception>
    public void Check(ReadOnlySpan<byte> message, ReadOnlySpan<byte> manifest)
    {
        if (message.Length > MessageBytesMax) throw new InvalidDataException($"it sent a membership message of {message.Length} bytes");
        if (time.GetElapsedTime(_secondBegan).TotalSeconds >= 1) (_secondBegan, _bytes) = (time.GetTimestamp(), 0);
        if ((_bytes += message.Length) > BytesPerSecondMax) throw new InvalidDataException("it sent too many membership messages");
        try
        {
            serialization.Deserialize(message.ToArray(), SerializerId, Encoding.UTF8.GetString(manifest));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Without the cause, which may quote the sender's text.
            throw new InvalidDataException($"it sent a damaged membership message ({e.GetType().Name})");
        }
    }
}
