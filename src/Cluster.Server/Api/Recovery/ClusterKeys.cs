using Cluster.Commands.Protocol;
using ClusterConnections;

namespace Cluster.Server.Api.Recovery;

/// <summary>A blocking connection to a client port.</summary>
internal sealed record KeyConnection(Action<IEnumerable<byte[]>> Write, Func<RespReply> Read);

/// <summary>Sends commands to a running cluster in pipelines, and follows MOVED.</summary>
/// <param name="connect">Called once for the address, and for each one that a redirect names. The caller closes the connections.</param>
internal sealed class ClusterKeys(string address, Func<string, KeyConnection> connect) : IKeyCommands
{
    private const int RedirectsMax = 16;

    private readonly Dictionary<string, KeyConnection> _connections = [];
    private readonly Dictionary<string, int> _selected = [];
    private readonly Dictionary<(int Database, int Slot), string> _nodeOfSlot = [];

    public RespReply[] Run(int database, IReadOnlyList<KeyCommand> commands)
    {
        var replies = new RespReply[commands.Count];
        List<int> open = [.. Enumerable.Range(0, commands.Count)];
        for (int redirects = 0; open.Count > 0; redirects++)
        {
            if (redirects > RedirectsMax)
                throw new KeyRecoveryException("the nodes keep redirecting to each other; check the addresses that they announce");
            var nodes = open.ToLookup(index => _nodeOfSlot.GetValueOrDefault(PlaceOf(index), address));
            open = [];
            foreach (var node in nodes)
            {
                foreach (var (index, reply) in node.Zip(Exchange(node.Key, database, [.. node.Select(index => commands[index])])))
                {
                    replies[index] = reply;
                    if (reply.Code is RedisCode.None or RedisCode.WrongType or RedisCode.Misconf) continue;
                    _nodeOfSlot[PlaceOf(index)] = RedisError.RedirectOf(reply.Text) ?? throw KeyRecoveryException.Refused(reply);
                    open.Add(index);
                }
            }
        }

        return replies;

        (int, int) PlaceOf(int index) => (database, HashSlot.Of(commands[index].Key));
    }

    private static byte[] Encode(byte[][] words)
    {
        var encoded = new ByteBuffer();
        var request = new RespOutput(encoded, protocol: 2);
        request.ArrayHeader(words.Length);
        foreach (byte[] word in words) request.Bulk(word);
        request.Flush();
        return encoded.Span.ToArray();
    }

    private List<RespReply> Exchange(string node, int database, List<KeyCommand> commands)
    {
        try
        {
            if (!_connections.TryGetValue(node, out var connection)) _connections[node] = connection = connect(node);
            if (_selected.GetValueOrDefault(node) != database)
            {
                connection.Write([Encode(KeyCommand.WordsOf(["SELECT", database]))]);
                if (connection.Read() is { IsError: true } refusal)
                    throw new KeyRecoveryException($"the cluster refuses database {database}: {refusal.Text}");
                _selected[node] = database;
            }

            connection.Write(commands.Select(command => Encode(command.Words)));
            return commands.ConvertAll(_ => connection.Read());
        }
        catch (IOException e)
        {
            throw new KeyRecoveryException($"the connection to {node} failed: {e.Message.TrimEnd('.')}");
        }
    }
}
