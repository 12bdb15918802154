using Cluster.Node.CommandLine;

namespace Cluster.Server.Api.Archive;

/// <summary>A blocking connection that has selected the database of the keys.</summary>
internal sealed record KeyConnection(Action<IEnumerable<byte[]>> Write, Func<string> ReadLine);

/// <summary>
/// Writes keys to a running cluster, pipelined and following MOVED. It blocks, and stops at the first error. Keys already written remain,
/// and writing them again is harmless.
/// </summary>
/// <param name="connect">Called once for the address, and for each one that a redirect names. The caller closes the connections.</param>
internal sealed partial class KeyWriter(string address, bool onlyMissing, int database, Func<string, KeyConnection> connect)
{
    private const int BatchKeysMax = 128;
    private const int BatchBytesMax = 4 << 20;
    private const int RedirectsMax = 16;

    private readonly Dictionary<string, KeyConnection> _connections = [];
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
        RenameWithPlaceholder,
    }

    private readonly record struct Request(int Slot, byte[] Bytes, RequestKind Kind);

    public long Written { get; private set; }

    /// <summary>The number of existing keys that were not overwritten.</summary>
    public long Kept { get; private set; }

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
                    throw Refusal($"the connection to {node.Key} failed: {e.Message.TrimEnd('.')}");
                }
            }
        }

        _batchBytes = 0;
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
        if (!_connections.TryGetValue(node, out var connection)) _connections[node] = connection = connect(node);
        connection.Write(commands.Select(command => command.Bytes));
        foreach (var item in commands)
        {
            string line = item.Kind is RequestKind.Rename or RequestKind.RenameWithPlaceholder
                ? ReplyToRename(connection, item.Kind == RequestKind.RenameWithPlaceholder)
                : connection.ReadLine();
            if (line is "+OK" or ":1") Written += item.Kind == RequestKind.Part ? 0 : 1;
            else if (line is "$-1" or "_" or ":0" || line.StartsWith("-BUSYKEY ", StringComparison.Ordinal)) Kept++;
            else if (line.Split(' ') is ["-MOVED", _, var leader]) Redirect(item, leader);
            else throw Refusal($"the cluster rejected a key: {line.TrimStart('-')}");
        }
    }

    private void Redirect(Request item, string leader)
    {
        _nodeOfSlot[item.Slot] = leader;
        _batch.Add(item);
    }

    private NodeRefusedException Refusal(string cause) =>
        new($"{cause}; {Written} keys were written, run the same command again to write the rest");
}
