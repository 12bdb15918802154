using System.Buffers;
using System.Text;

namespace Akka.Persistence.Replicated.Client;

/// <summary>A reply in RESP2. The default is nil.</summary>
internal readonly record struct Reply(long Number = 0, byte[]? Bytes = null, Reply[]? Items = null, string? Error = null)
{
    public Reply this[Index index] => Items![index];

    /// <summary>Takes one reply from the input, if it is complete.</summary>
    public static bool TryTake(ref ReadOnlySequence<byte> input, out Reply reply)
    {
        var reader = new SequenceReader<byte>(input);
        if (!TryRead(ref reader, out reply, isItem: false)) return false;
        input = reader.UnreadSequence;
        return true;
    }

    private static bool TryRead(ref SequenceReader<byte> reader, out Reply reply, bool isItem)
    {
        reply = default;
        if (!reader.TryRead(out byte type) || !reader.TryReadTo(out ReadOnlySpan<byte> line, "\r\n"u8)) return false;
        bool isNumber = long.TryParse(line, System.Globalization.CultureInfo.InvariantCulture, out long number);
        switch ((char)type)
        {
            case '+':
            case '$' or '*' when number < 0:
                return true;
            case '-':
                reply = new Reply(Error: Encoding.UTF8.GetString(line));
                return true;
            case ':' when isNumber:
                reply = new Reply(number);
                return true;
            case '$' when isNumber:
                if (reader.Remaining - 2 < number) return false;
                reply = new Reply(Bytes: reader.UnreadSequence.Slice(0, number).ToArray());
                reader.Advance(number + 2);
                return true;
            case '*' when isNumber && !isItem:
                if (reader.Remaining < number) return false;
                reply = new Reply(Items: new Reply[number]);
                for (int i = 0; i < number; i++)
                    if (!TryRead(ref reader, out reply.Items![i], isItem: true)) return false;
                return true;
            default:
                throw new InvalidDataException("the reply is not in the Redis protocol");
        }
    }
}
