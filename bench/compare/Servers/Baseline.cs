using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Cluster.Bench.Compare.Load;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Bench.Compare.Servers;

/// <summary>
/// The sockets, copies and syncs of a durable server, without a store. One thread reads all ready clients, appends their writes to a file,
/// syncs it, and replies. With followers it first sends them the same bytes, and replies once one of them has synced too.
/// It keeps no keys: a GET gets the value that the benchmark would have written.
/// </summary>
internal sealed partial class Baseline : IDisposable
{
    public const string Argument = "--serve-baseline";

    private const int ClientsMax = 1024, InputBytes = 256 << 10, AckBytes = 5;

    /// <summary>The file is written once beforehand and then used as a ring, so that a sync changes no metadata.</summary>
    private const int FileBytes = 64 << 20;

    public static readonly string Program = Path.Combine(AppContext.BaseDirectory, "compare");

    private readonly Socket _listener = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly Epoll _ready = new(ClientsMax), _acks = new(ClientsMax);
    private readonly Dictionary<int, Peer> _clients = [];
    private readonly List<Peer> _answered = [];
    private readonly ArrayBufferWriter<byte> _writes = new(), _message = new();
    private readonly SafeFileHandle _file = File.OpenHandle("baseline.log", FileMode.Create, FileAccess.Write, FileShare.ReadWrite);
    private readonly Connection[] _followers;
    private readonly long[] _ackedBytes;
    private byte[] _value = [];
    private long _fileAt;
    private long _sentBatches;

    private Baseline(int port, int[] followers)
    {
        RandomAccess.Write(_file, new byte[FileBytes], 0);
        RandomAccess.FlushToDisk(_file);
        _followers = [.. followers.Select(follower => new Connection(new DnsEndPoint("127.0.0.1", follower), tls: null))];
        _ackedBytes = new long[followers.Length];
        foreach (var (number, follower) in _followers.Index()) _acks.Add(follower.Descriptor, number);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, port));
        _listener.Listen();
        _ready.Add((int)_listener.Handle, -1);
    }

    /// <summary>Serves in the current folder until the process is killed.</summary>
    /// <param name="ports">Its own, and then those of its followers, which must listen already.</param>
    public static void Serve(int[] ports)
    {
        using var server = new Baseline(ports[0], ports[1..]);
        while (true) server.Pass();
    }

    public void Dispose()
    {
        foreach (var part in (IDisposable[])[_listener, _ready, _acks, _file, .. _followers]) part.Dispose();
    }

    private void Pass()
    {
        for (int i = 0, count = _ready.Wait(Connection.Patience); i < count; i++)
        {
            if (_ready[i] < 0) Accept();
            else Read(_clients[_ready[i]]);
        }

        if (_writes.WrittenCount > 0) Commit();
        foreach (var client in _answered)
        {
            // A client that has gone is noticed by its next read.
            client.Socket.Send(client.Replies.WrittenSpan, SocketFlags.None, out _);
            client.Replies.ResetWrittenCount();
        }

        _answered.Clear();
    }

    private void Accept()
    {
        var socket = _listener.Accept();
        socket.NoDelay = true;
        _clients[(int)socket.Handle] = new Peer(socket);
        _ready.Add((int)socket.Handle, (int)socket.Handle);
    }

    private void Read(Peer client)
    {
        if (client.Length == client.Input.Length) Array.Resize(ref client.Input, 2 * client.Length);
        int count = client.Socket.Receive(client.Input.AsSpan(client.Length), SocketFlags.None, out _);
        if (count == 0)
        {
            client.Socket.Dispose();
            return;
        }

        var input = client.Input.AsSpan(0, client.Length + count);
        for (int length; (length = Resp.Length(input)) > 0; input = input[length..]) Answer(input[..length], client.Replies);
        input.CopyTo(client.Input);
        client.Length = input.Length;
        if (client.Replies.WrittenCount > 0) _answered.Add(client);
    }

    /// <summary>Commands differ by their number of words: PING has one, GET two, and SET three.</summary>
    private void Answer(ReadOnlySpan<byte> command, ArrayBufferWriter<byte> replies)
    {
        if (command[1] == '2')
        {
            int start = replies.WrittenCount + _value.AsSpan().IndexOf((byte)'\n') + 1;
            replies.Write(_value);
            command[^(Work.Digits + 2)..^2].CopyTo(MemoryMarshal.AsMemory(replies.WrittenMemory).Span[start..]);
            return;
        }

        replies.Write("+OK\r\n"u8);
        if (command[1] == '1') return;
        _writes.Write(command);
        if (!command[4..].StartsWith("$3\r\nSET\r\n"u8)) return;
        var value = command[13..][Resp.Length(command[13..])..];
        if (value.Length != _value.Length) _value = value.ToArray();
    }

    private void Commit()
    {
        if (_followers is not [])
        {
            _message.ResetWrittenCount();
            _message.Write("*3\r\n$0\r\n\r\n$0\r\n\r\n$"u8);
            _writes.WrittenCount.TryFormat(_message.GetSpan(11), out int digits);
            _message.Advance(digits);
            _message.Write("\r\n"u8);
            _message.Write(_writes.WrittenSpan);
            _message.Write("\r\n"u8);
            foreach (var follower in _followers) follower.Send(_message.WrittenSpan);
            _sentBatches++;
        }

        if (_fileAt + _writes.WrittenCount > FileBytes) _fileAt = 0;
        RandomAccess.Write(_file, _writes.WrittenSpan, _fileAt);
        if (Sync(_file) != 0) throw new IOException($"the sync has failed with error {Marshal.GetLastPInvokeError()}");
        _fileAt += _writes.WrittenCount;
        _writes.ResetWrittenCount();
        while (_followers is not [] && _ackedBytes.Max() < _sentBatches * AckBytes)
        {
            for (int i = 0, count = _acks.Wait(Connection.Patience); i < count; i++)
            {
                var follower = _followers[_acks[i]];
                follower.Receive();
                _ackedBytes[_acks[i]] += follower.Input.Length;
                follower.Consume(follower.Input.Length);
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);

    private sealed class Peer(Socket socket)
    {
        public byte[] Input = new byte[InputBytes];

        public Socket Socket => socket;

        public int Length { get; set; }

        public ArrayBufferWriter<byte> Replies { get; } = new();
    }
}
