using System.Buffers.Binary;
using System.Text;

namespace Cluster.Bench.Compare.Load;

/// <summary>
/// A put or a linearizable get through etcd's gRPC API. A pipeline of puts is one transaction. It speaks just enough HTTP/2 for one small
/// call at a time: a general client would take several times the processor time of the other clients from the servers.
/// A call succeeded if a message came back, because a failed one returns only headers.
/// </summary>
internal sealed class EtcdClient : Client
{
    private const int FrameHeaderBytes = 9, MessageHeaderBytes = 5;
    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, Ping = 6, GoAway = 7, WindowUpdate = 8;
    private const byte EndStream = 1, Acknowledge = 1, EndHeaders = 4;

    /// <summary>POST and http from the static table of headers, and the four entries that the first call added.</summary>
    private static readonly byte[] KnownHeaders = [0x83, 0x86, 0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62];

    private readonly Work _work;
    private readonly byte[] _firstHeaders;
    private readonly byte[] _operation;
    private readonly byte[] _output = new byte[16 << 10];
    private int _length;
    private int _stream = -1;
    private bool _isAnswered;

    public EtcdClient(Connection connection, Work work) : base(connection)
    {
        _work = work;
        string method = work.Expected == Expected.Value ? "Range" : work.Pipeline > 1 ? "Txn" : "Put";
        _firstHeaders =
        [
            0x83, 0x86, 0x44, .. Text($"/etcdserverpb.KV/{method}"), 0x41, .. Text("localhost"), 0x5f, .. Text("application/grpc"),
            0x40, .. Text("te"), .. Text("trailers"),
        ];
        byte[] key = Field(1, Encoding.ASCII.GetBytes(Work.KeyPrefix + new string('0', Work.Digits)));
        byte[] put = [.. key, .. Field(2, Encoding.ASCII.GetBytes(new string('v', work.ValueBytes)))];
        _operation = method switch { "Range" => key, "Put" => put, _ => Field(2, Field(2, put)) };

        connection.Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
        Add(Settings, 0, 0, 0);
        // The largest window, so that it never needs an update.
        BinaryPrimitives.WriteInt32BigEndian(Add(WindowUpdate, 0, 0, 4), int.MaxValue - ushort.MaxValue);
        Flush();
    }

    public override void Send(ReadOnlySpan<int> keys)
    {
        (_stream, _isAnswered) = (_stream + 2, false);
        byte[] headers = _stream == 1 ? _firstHeaders : KnownHeaders;
        headers.CopyTo(Add(Headers, EndHeaders, _stream, headers.Length));
        var message = Add(Data, EndStream, _stream, MessageHeaderBytes + keys.Length * _operation.Length);
        message[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(message[1..], message.Length - MessageHeaderBytes);
        int keyPlace = _operation.AsSpan().IndexOf(":0"u8) + 1;
        for (int i = 0; i < keys.Length; i++)
        {
            var operation = message.Slice(MessageHeaderBytes + i * _operation.Length, _operation.Length);
            _operation.CopyTo(operation);
            Work.WriteNumber(operation[keyPlace..], keys[i]);
            if (_work.Expected == Expected.Ok) Work.WriteNumber(operation[^_work.ValueBytes..], keys[i]);
        }

        Flush();
    }

    public override int? TakeReplies(ReadOnlySpan<int> keys)
    {
        int? succeeded = null;
        while (Connection.Input is { Length: >= FrameHeaderBytes } input)
        {
            int end = FrameHeaderBytes + (int)(BinaryPrimitives.ReadUInt32BigEndian(input) >> 8);
            if (input.Length < end) break;
            var (type, flags) = (input[3], input[4]);
            var body = input[FrameHeaderBytes..end];
            if (type is Reset or GoAway) throw new IOException("etcd ended the call or the connection");
            if (type == Settings && flags != Acknowledge) Add(Settings, Acknowledge, 0, 0);
            if (type == Ping && flags != Acknowledge) body.CopyTo(Add(Ping, Acknowledge, 0, body.Length));
            if (type == Data && !body.IsEmpty) _isAnswered = _work.Expected == Expected.Ok || HasValue(body, keys[0]);
            if (type == Headers && (flags & EndStream) != 0) succeeded = _isAnswered ? keys.Length : 0;
            Connection.Consume(end);
        }

        if (succeeded == 0) NoteError("an error or a wrong value"u8);
        Flush();
        return succeeded;
    }

    /// <summary>The value is the last field but the count of keys, which takes two bytes.</summary>
    private bool HasValue(ReadOnlySpan<byte> message, int key) =>
        message.Length > _work.ValueBytes + 2 && _work.IsValueOf(key, message[^(_work.ValueBytes + 2)..^2]);

    private static byte[] Text(string text) => [(byte)text.Length, .. Encoding.ASCII.GetBytes(text)];

    /// <summary>A protobuf field of less than 16 KiB.</summary>
    private static byte[] Field(int number, byte[] content) => content.Length < 0x80
        ? [(byte)(number << 3 | 2), (byte)content.Length, .. content]
        : [(byte)(number << 3 | 2), (byte)(content.Length | 0x80), (byte)(content.Length >> 7), .. content];

    /// <summary>Appends a frame to the output, and returns its body to be filled.</summary>
    private Span<byte> Add(byte type, byte flags, int stream, int bodyBytes)
    {
        var frame = _output.AsSpan(_length, FrameHeaderBytes + bodyBytes);
        BinaryPrimitives.WriteInt32BigEndian(frame, bodyBytes << 8 | type);
        frame[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(frame[5..], stream);
        _length += frame.Length;
        return frame[FrameHeaderBytes..];
    }

    private void Flush()
    {
        if (_length > 0) Connection.Send(_output.AsSpan(0, _length));
        _length = 0;
    }
}
