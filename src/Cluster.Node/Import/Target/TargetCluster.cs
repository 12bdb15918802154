using ClusterConnections;

namespace Cluster.Node.Import.Target;

/// <summary>The cluster of an import or export: the nodes through which it can be reached. Any thread.</summary>
internal sealed class TargetCluster
{
    /// <summary>A node that the user has not named comes with its id. Its address may lead elsewhere from here.</summary>
    private readonly List<(string Address, string? Id)> _nodes;

    private readonly string _option, _scheme;
    private int _preferred;

    /// <param name="addresses">One or more, with commas between them.</param>
    public TargetCluster(string addresses, string option, ImportLog log, CancellationToken stop)
    {
        (_option, Log, Stop) = (option, log, stop);
        _nodes = [.. addresses.Split(',', StringSplitOptions.TrimEntries).Select(address => (address, (string?)null))];
        var first = OpenAny();
        _scheme = first.HasTls ? AdminClient.TlsScheme : "";
        using var link = new TargetLink(this, first);
        // A cluster with the standalone identity does not list its nodes.
        if (link.Try("CLUSTER", "NODES") is { IsError: false } listed)
        {
            var nodes = listed.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ', '@'));
            _nodes.AddRange(nodes.Select(fields => (_scheme + fields[1], (string?)fields[0])));
        }

        LacksJson = link.Try("MODULE", "LIST") is { IsError: false, Items: [] };
        StartMillis = 1000 * link.Call("TIME")[0].Number;
    }

    public ImportLog Log { get; }

    public CancellationToken Stop { get; }

    /// <summary>A node lists that module only if the cluster's feature level allows documents.</summary>
    public bool LacksJson { get; }

    /// <summary>By the cluster's clock, in ms since 1970.</summary>
    public long StartMillis { get; }

    /// <summary>How many databases it has. SELECT tells that to a user who may not read the settings.</summary>
    public int DatabaseCount => field > 0 ? field : field = CountDatabases();

    /// <summary>Begins with the node that has answered last.</summary>
    /// <exception cref="NodeRefusedException">None accepts the connection.</exception>
    public RespChannel OpenAny()
    {
        for (int first = Volatile.Read(ref _preferred), tried = 0; ; tried++)
        {
            try
            {
                int index = (first + tried) % _nodes.Count;
                var channel = Open(_nodes[index].Address, _nodes[index].Id);
                Volatile.Write(ref _preferred, index);
                return channel;
            }
            catch (NodeRefusedException e) when (tried + 1 < _nodes.Count)
            {
                Log.Show(e.Message);
            }
        }
    }

    /// <summary>A node can accept connections and still be cut off from the others.</summary>
    public void PreferAnother() => Volatile.Write(ref _preferred, (_preferred + 1) % _nodes.Count);

    public RespChannel OpenRedirected(string address) => Open(_scheme + address, _nodes.FindLast(n => n.Address == _scheme + address).Id);

    private int CountDatabases()
    {
        using var link = new TargetLink(this);
        var refusal = link.Try("SELECT", Databases.CountMax);

        // A user who may select no database would be refused each, whether it exists or not.
        if (refusal.Code != RedisCode.Err) return Databases.Usual;
        var (present, absent) = (0, Databases.CountMax);
        while (absent - present > 1)
        {
            int middle = (present + absent) / 2;
            if (link.Try("SELECT", middle).Code == RedisCode.Err) absent = middle;
            else present = middle;
        }

        return absent;
    }

    private RespChannel Open(string address, string? id)
    {
        RespChannel? channel = null;
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
            limit.CancelAfter(TimeSpan.FromSeconds(15));
            channel = AdminClient.OpenRespAsync(address, _option, limit.Token).GetAwaiter().GetResult();
            if (id is not null && channel.Call("CLUSTER", "MYID") != id) throw new NodeRefusedException($"{address} is another node");
            // Whatever the defaults are, a reply must outlast a failover, and a scan must visit every shard.
            if (channel.Ask("CLUSTER", "POLICY", "quorum") is { IsError: true } error)
                throw new NodeRefusedException($"{_option} needs a node of Cluster, but {address} answers: {error.Text}");
            channel.Call("CLUSTER", "SCOPE", "CLUSTER");
            AdminClient.EndReadOnly(channel);
            return channel;
        }
        catch (Exception e) when (e is NodeRefusedException or IOException or OperationCanceledException)
        {
            channel?.Dispose();
            Stop.ThrowIfCancellationRequested();
            throw e as NodeRefusedException ?? new NodeRefusedException($"no node answers at {address} ({e.Message})");
        }
    }
}
