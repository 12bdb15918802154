using System.Buffers.Binary;
using System.Text;
using Akka.Actor;

namespace Cluster.Actors.Remoting;

/// <summary>
/// The first frame in each direction (docs/formats/remoting.md). It has the form of protocol 1, so that nodes of that protocol
/// can say why they refuse it.
/// </summary>
/// <param name="Origin">The sender, if it names itself.</param>
internal sealed record Greeting(int Version, Address? Origin)
{
    public const byte OwnVersion = 2;

    private const int HeadBytes = 10;
    private const int FrameBytesMax = 4096;

    public static ReadOnlyMemory<byte> Hello { get; } = Frame(kind: 1, rest: []);

    private static ReadOnlySpan<byte> Magic => "AKR1"u8;

    public static ReadOnlyMemory<byte> Welcome(Address origin) => Frame(kind: 2, Text(origin.ToString()));

    /// <summary>Reads exactly one greeting. Null: the connection was closed without one, as a probe does it.</summary>
    /// <exception cref="InvalidDataException">The bytes are of another protocol.</exception>
    public static async Task<Greeting?> ReadAsync(Stream stream, CancellationToken cancellation)
    {
        var head = new byte[HeadBytes];
        int count = await stream.ReadAtLeastAsync(head, sizeof(int), throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        if (count < sizeof(int)) return null;
        int restBytes = BinaryPrimitives.ReadInt32LittleEndian(head) - (HeadBytes - sizeof(int));
        if (restBytes is < sizeof(int) - HeadBytes or > FrameBytesMax) throw Foreign();
        count += await stream.ReadAtLeastAsync(head.AsMemory(count), HeadBytes - count, throwOnEndOfStream: false, cancellation)
            .ConfigureAwait(false);
        if (count < HeadBytes) return null;
        if (restBytes < 0 || !head.AsSpan(5).StartsWith(Magic)) throw Foreign();
        var rest = new byte[restBytes];
        await stream.ReadExactlyAsync(rest, cancellation).ConfigureAwait(false);
        return new Greeting(head[^1], OriginIn(rest));
    }

    private static InvalidDataException Foreign() => new("it does not speak the protocol of the remoting port");

    private static byte[] Frame(byte kind, byte[] rest)
    {
        byte[] frame = [0, 0, 0, 0, kind, .. Magic, OwnVersion, .. rest];
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - sizeof(int));
        return frame;
    }

    /// <summary>A text follows its length plus one, in groups of seven bits.</summary>
    private static byte[] Text(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        int length = bytes.Length + 1;
        return length < 0x80 ? [(byte)length, .. bytes] : [(byte)(length | 0x80), (byte)(length >> 7), .. bytes];
    }

    private static Address? OriginIn(byte[] rest)
    {
        if (rest.Length < 2) return null;
        var (start, length) = rest[0] < 0x80 ? (1, rest[0] - 1) : (2, (rest[0] & 0x7F) + (rest[1] << 7) - 1);
        if (length <= 0 || start + length > rest.Length) return null;
        var text = rest.AsSpan(start, length);
        if (text.ContainsAnyExceptInRange((byte)'!', (byte)'~')) return null;
        return Address.TryParse(Encoding.ASCII.GetString(text), out var origin) ? origin : null;
    }
}
