using System.Globalization;
using System.Text;
using Cluster.Node.Resp;

namespace Cluster.Node.CommandLine.Archive;

/// <summary>
/// Writes keys to a running cluster, pipelined and following MOVED. It blocks, and stops at the first error. Keys already written remain,
/// and writing them again is harmless.
/// </summary>
internal sealed partial class KeyWriter(string address, bool onlyMissing, CancellationToken cancellation) : IDisposable
{
    private const int BatchKeysMax = 128;
    private const int BatchBytesMax = 4 << 20;
    private const int RedirectsMax = 16;
    private const int BufferBytes = 64 << 10;
    private const int LineBytesMax = 4096;
    private const string Tls = "tls://";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, (BufferedStream In, BufferedStream Out)> _connections = [];
    private readonly Dictionary<int, string> _nodeOfSlot = [];
    private readonly List<Request> _batch = [];
    private readonly ByteBuffer _encoded = new();
    private long _batchBytes;

    private enum RequestKind
    {
        /// <summary>It writes a key, unless that must be kept.</summary>
        Key,

        /// <summary>It builds a temporary key.</summary>
        Part,

        /// <summary>The transaction that gives a temporary key its name.</summary>
        Rename,
    }

    private readonly record struct Request(int Slot, byte[] Bytes, RequestKind Kind);

    public long Written { get; private set; }

    /// <summary>The number of existing keys that were not overwritten.</summary>
    public long Kept { get; private set; }

    /// <summary>Checks that the node accepts a connection, then closes it: a restore may take hours before the first key.</summary>
    /// <exception cref="NodeRefusedException">The node is unreachable or rejects the connection.</exception>
    public static async Task<KeyWriter> ConnectAsync(string address, bool onlyMissing, CancellationToken cancellation)
    {
        var probe = await ClientConnection.OpenAsync(address, "--into", Patience, cancellation).ConfigureAwait(false);
        await probe.DisposeAsync().ConfigureAwait(false);
        return new KeyWriter(address, onlyMissing, cancellation);
    }

    /// <summary>Queues a SET. <paramref name="timeToLive"/> is in µs and is rounded up to milliseconds; 0 means none.</summary>
    public void Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timeToLive)
    {
        var command = Begin(3 + (timeToLive != 0 ? 2 : 0) + (onlyMissing ? 1 : 0), "SET"u8, key);
        command.Bulk(value);
        if (timeToLive != 0)
        {
            command.Bulk("PX"u8);
            command.Bulk(MillisOf(timeToLive));
        }

        if (onlyMissing) command.Bulk("NX"u8);
        Queue(ref command, key, RequestKind.Key);
    }

    /// <summary>Sends the remaining keys and waits for all replies.</summary>
    /// <exception cref="NodeRefusedException">The cluster rejected a key.</exception>
    public void Finish()
    {
        for (int redirects = 0; _batch.Count > 0; redirects++)
        {
            if (redirects > RedirectsMax) throw Refusal("the nodes keep redirecting to each other; check the addresses that they announce");
            var nodes = _batch.ToLookup(item => _nodeOfSlot.GetValueOrDefault(item.Slot, address));
            _batch.Clear();
            foreach (var node in nodes)
            {
                try
                {
                    Exchange(node.Key, [.. node]);
                }
                catch (IOException e)
                {
                    bool mayLackTls = Written + Kept == 0 && !address.StartsWith(Tls, StringComparison.Ordinal);
                    string hint = mayLackTls ? $" (if the node uses TLS, write {Tls}{address})" : "";
                    throw Refusal($"the connection to {node.Key} failed: {e.Message.TrimEnd('.')}{hint}");
                }
            }
        }

        _batchBytes = 0;
    }

    public void Dispose()
    {
        foreach (var (input, _) in _connections.Values) input.Dispose();
    }

    private static long MillisOf(long micros) => micros / 1000 + (micros % 1000 == 0 ? 0 : 1);

    private RespOutput Begin(int arguments, scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> key)
    {
        var command = new RespOutput(_encoded, protocol: 2);
        command.ArrayHeader(arguments);
        command.Bulk(name);
        command.Bulk(key);
        return command;
    }

    private void Queue(ref RespOutput command, scoped ReadOnlySpan<byte> key, RequestKind kind)
    {
        command.Flush();
        _batch.Add(new Request(HashSlot.Of(key), _encoded.Span.ToArray(), kind));
        _batchBytes += _encoded.Length;
        _encoded.Clear();
        if (_batch.Count >= BatchKeysMax || _batchBytes >= BatchBytesMax) Finish();
    }

    private void Exchange(string node, List<Request> commands)
    {
        if (!_connections.TryGetValue(node, out var connection))
        {
            var stream = ClientConnection.OpenAsync(node, "--into", Patience, cancellation).GetAwaiter().GetResult();
            _connections[node] = connection = (new BufferedStream(stream, BufferBytes), new BufferedStream(stream, BufferBytes));
        }

        foreach (var command in commands) connection.Out.Write(command.Bytes);
        connection.Out.Flush();
        foreach (var item in commands)
        {
            string line = item.Kind == RequestKind.Rename ? ReplyToRename(connection.In) : Line(connection.In);
            if (line is "+OK" or ":1") Written += item.Kind == RequestKind.Part ? 0 : 1;
            else if (line is "$-1" or "_" or ":0" || line.StartsWith("-BUSYKEY ", StringComparison.Ordinal)) Kept++;
            else if (line.Split(' ') is ["-MOVED", _, var leader]) Redirect(item, leader);
            else throw Refusal($"the cluster rejected a key: {line.TrimStart('-')}");
        }
    }

    private void Redirect(Request item, string leader)
    {
        _nodeOfSlot[item.Slot] = address.StartsWith(Tls, StringComparison.Ordinal) ? Tls + leader : leader;
        _batch.Add(item);
    }

    private NodeRefusedException Refusal(string cause) =>
        new($"{cause}; {Written} keys were written, run the same command again to write the rest");

    private static string Line(Stream input)
    {
        var line = new StringBuilder();
        while (line.Length < LineBytesMax)
        {
            int next = input.ReadByte();
            if (next < 0) throw new EndOfStreamException("the node closed it");
            if (next == '\n') break;
            if (next != '\r') line.Append((char)next);
        }

        return line.ToString();
    }
}
