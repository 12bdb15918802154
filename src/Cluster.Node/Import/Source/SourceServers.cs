using System.Collections;
using System.Security.Cryptography;
using System.Text;
using ClusterConnections;

namespace Cluster.Node.Import.Source;

/// <summary>A server with keys of its own, as it was when it was asked.</summary>
/// <param name="Slots">Its ranges as CLUSTER NODES lists them; empty for a single server.</param>
internal sealed record SourceNode(string Address, string Slots, Dictionary<string, string> Info)
{
    public long Offset => Number("master_repl_offset");

    public string? History => Info.GetValueOrDefault("master_replid") ?? Info.GetValueOrDefault("run_id");

    public IEnumerable<long> Databases =>
        Info.Keys.Where(name => name is ['d', 'b', .., >= '0' and <= '9']).Select(name => long.Parse(name.AsSpan(2)));

    /// <summary>Before 7.0, replicas get the time to live that the client has sent, and so expire keys later by their lag.</summary>
    public bool SendsRelativeTimes => Version.TryParse(Info.GetValueOrDefault("redis_version"), out var version) && version.Major < 7;

    /// <summary>Either kind of server can load either module. A build of RedisJSON's trunk is 999999, whatever its age.</summary>
    public JsonModule Json => (VersionOfModule("ReJSON"), VersionOfModule("json")) switch
    {
        ( >= 80_000 and < 999_999, null) => JsonModule.Redis,
        (not null, null) => JsonModule.OlderRedis,
        (null, not null) => JsonModule.Valkey,
        _ => JsonModule.Unknown,
    };

    /// <summary>INFO repeats the field `module`, so each such line is kept under `module:name=NAME`.</summary>
    public static Dictionary<string, string> ParseInfo(IEnumerable<string> lines) => lines
        .Select(line => line.Split(line.StartsWith("module:", StringComparison.Ordinal) ? ',' : ':', 2))
        .DistinctBy(pair => pair[0]).ToDictionary(pair => pair[0], pair => pair[^1]);

    public long Number(string name) => long.TryParse(Info.GetValueOrDefault(name), out long number) ? number : 0;

    /// <summary>Whether its data stems from that position. After a failover it may lack the last commands of its predecessor.</summary>
    public bool Continues(SourcePosition position) =>
        position.History == History
        || (position.History == Info.GetValueOrDefault("master_replid2") && position.Offset < Number("second_repl_offset"));

    /// <summary>Null for a single server.</summary>
    public BitArray? SlotSet()
    {
        if (Slots == "") return null;
        var slots = new BitArray(HashSlot.Count);
        foreach (string[] range in Slots.Split(' ').Select(range => range.Split('-')))
            for (int slot = int.Parse(range[0]), last = int.Parse(range[^1]); slot <= last; slot++) slots[slot] = true;
        return slots;
    }

    private int? VersionOfModule(string name) =>
        Info.GetValueOrDefault($"module:name={name}")?.Split('=', ',') is ["ver", var text, ..] && int.TryParse(text, out int version)
            ? version
            : null;
}

/// <summary>Finds a source's masters, and asks them how far they are. One thread at a time.</summary>
internal sealed class SourceServers(SourceAddress address, ImportLog log) : IDisposable
{
    private readonly Dictionary<string, RespChannel> _channels = [];
    private string[] _known = [address.Seed];

    public SourceAddress Address => address;

    /// <summary>Between the first and the latest call of <see cref="Masters"/>.</summary>
    public SourceEvictions Evictions { get; } = new(log);

    /// <summary>It changes when hash slots move, but not in a failover.</summary>
    public static string LayoutOf(SourceNode[] masters) =>
        Convert.ToHexString(SHA256.HashData(Encoding.ASCII.GetBytes(string.Join(',', masters.Select(master => master.Slots)))), 0, 8);

    public static void CheckSame(SourceNode[] earlier, SourceNode[] later)
    {
        if (!later.Select(now => (now.Address, now.Slots)).SequenceEqual(earlier.Select(then => (then.Address, then.Slots))))
            throw new IOException("its masters have changed");
    }

    /// <summary>Like <see cref="Masters"/>, where waiting would only hide a wrong address.</summary>
    public SourceNode[] FirstMasters()
    {
        try
        {
            return Masters();
        }
        catch (IOException e)
        {
            throw new NodeRefusedException($"the source is not ready ({e.Message}). With TLS its URL begins with rediss://, "
                + $"and it may want a client certificate in {SourceAddress.CertificateVariable}");
        }
    }

    /// <summary>Their order depends only on their hash slots.</summary>
    /// <exception cref="IOException">One does not answer, or hash slots are on their way.</exception>
    public SourceNode[] Masters()
    {
        try
        {
            var masters = FindMasters();
            Evictions.Observe(masters);
            return masters;
        }
        catch (IOException)
        {
            Dispose();
            _known = [.. _known[1..], _known[0]];
            throw;
        }
    }

    public void Dispose()
    {
        foreach (var channel in _channels.Values) channel.Dispose();
        _channels.Clear();
    }

    private SourceNode[] FindMasters()
    {
        var first = InfoOf(_known[0]);
        if (first.ContainsKey("sentinel_masters")) throw new ImportException($"{_known[0]} is a sentinel: name its master or a replica");
        if (!IsCluster(_known[0], first)) return [new SourceNode(_known[0], "", first)];
        var nodes = NodesOf(_known[0]);
        _known = [.. _known.Union(nodes.SelectMany(AddressesOf))];
        var masters = nodes.Where(node => node.Length > 8).Select(MasterOf).OrderBy(node => node.Slots, StringComparer.Ordinal);
        return masters.ToArray() is [_, ..] some ? some : throw new IOException("no node has hash slots");
    }

    /// <summary>Only a node itself shows that one of its slots is moving.</summary>
    private SourceNode MasterOf(string[] listed)
    {
        var (node, own) = Reach(listed);
        string slots = string.Join(' ', listed[8..]);
        return !slots.Contains('[') && own.Skip(8).SequenceEqual(listed[8..])
            ? new SourceNode(node, slots, InfoOf(node))
            : throw new IOException($"hash slots of {node} are moving");
    }

    /// <summary>Returns an address at which the node itself answers, and its own line. A name may lead nowhere, or to another.</summary>
    private (string Address, string[] Own) Reach(string[] listed)
    {
        List<string> failures = [];
        foreach (string node in AddressesOf(listed).OrderByDescending(_channels.ContainsKey))
        {
            try
            {
                if (NodesOf(node).Find(line => line[0] == listed[0] && line[2].Contains("myself")) is { } own) return (node, own);
                failures.Add($"{node} leads to another node");
            }
            catch (IOException e)
            {
                failures.Add(e.Message);
            }

            if (_channels.Remove(node, out var channel)) channel.Dispose();
        }

        throw new IOException(string.Join("; ", failures));
    }

    /// <summary>From `ip:port@bus,hostname`. A certificate may have only the name. A node that is alone knows no address.</summary>
    private string[] AddressesOf(string[] node) => node[1].Split(',') switch
    {
        [[':', ..], ..] => [address.Seed],
        [var place, not "" and var name, ..] => [$"{name}:{HostAndPort.Parse(place.Split('@')[0]).Port}", place.Split('@')[0]],
        var parts => [parts[0].Split('@')[0]],
    };

    private List<string[]> NodesOf(string node) =>
        [.. Lines(node, "CLUSTER", "NODES").Select(line => line.Split(' ')).Where(fields => fields.Length >= 8)];

    private bool IsCluster(string node, Dictionary<string, string> info) => info.Count > 0
        ? info.GetValueOrDefault("cluster_enabled") == "1"
        : _channels[node].Ask("HELLO", 2).Items?.Exists(item => item.Text == "cluster") ?? !_channels[node].Ask("CLUSTER", "NODES").IsError;

    /// <summary>Empty where INFO is forbidden.</summary>
    private Dictionary<string, string> InfoOf(string node) => SourceNode.ParseInfo(Lines(node, "INFO"));

    private string[] Lines(string node, params ReadOnlySpan<object> command)
    {
        if (!_channels.TryGetValue(node, out var channel)) _channels[node] = channel = address.Connect(node);
        var reply = channel.Ask(command);
        if (command is ["INFO"] && reply.IsError && reply.Text.Split(' ') is ["NOPERM", ..] or ["ERR", "unknown", ..]) return [];
        return reply.IsError ? throw SourceAddress.Refusal(node, reply.Text) : reply.Text.Split('\n', StringSplitOptions.TrimEntries);
    }
}
