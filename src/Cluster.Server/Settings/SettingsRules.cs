using System.Net;
using System.Text.RegularExpressions;
using Cluster.Platform;
using Cluster.Replication;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>Validates constraints that span several settings.</summary>
internal static partial class SettingsRules
{
    public static void Check(ClusterSettings settings, List<string> warnings)
    {
        Expect(
            NamePattern().IsMatch(settings.Name),
            "cluster.name", $"expected letters, digits and '-', beginning with a letter or digit, got '{settings.Name}'");
        Expect(
            NodeNamePattern().IsMatch(settings.NodeName),
            "cluster.node-name", $"expected letters, digits, '.', '_' and '-', got '{settings.NodeName}'");
        Expect(!settings.Region.Any(char.IsWhiteSpace), "cluster.region", $"expected a name without spaces, got '{settings.Region}'");
        Expect(settings.WriteTimeout > settings.ElectionTimeout,
            "cluster.write-timeout", $"expected more than cluster.election-timeout ({settings.ElectionTimeout.TotalMilliseconds}ms), "
            + $"got {settings.WriteTimeout.TotalMilliseconds}ms");
        Require(settings.Reads == ReadMode.Quorum || BootClock.Instance is not null,
            "cluster.reads", "= lease needs a clock that runs during suspend (CLOCK_BOOTTIME), which this system lacks; use quorum");
        Expect(settings.FreeBytesHigh >= settings.FreeBytesLow,
            "cluster.free-bytes-high", $"expected at least cluster.free-bytes-low ({settings.FreeBytesLow} bytes), "
            + $"got {settings.FreeBytesHigh} bytes");
        Require(settings.ReadDatabases is null || settings.SeedNodes.Length > 0,
            "cluster.role", "= reader needs akka.cluster.seed-nodes, so that the node can find the cluster to join");
        Require(settings.BootstrapExpect <= 1 || settings.SeedNodes.Length > 0, "cluster.bootstrap-expect",
            $"= {settings.BootstrapExpect} needs akka.cluster.seed-nodes, so that the nodes can find each other");
        Require(settings.BootstrapExpect > 0 || settings.SeedNodes.Length > 0,
            "cluster.bootstrap-expect", "= 0 needs akka.cluster.seed-nodes, so that the node can find the cluster to join");
        Require(settings.Identity == Identity.Cluster || settings.Routing == Routing.Forward, "cluster.identity",
            "= standalone needs cluster.routing = forward, because the clients of a single server do not follow -MOVED");
        Require(settings.Get(RespSection.SentinelPort) == 0 || settings.Routing == Routing.Forward,
            "cluster.sentinel.port", "needs cluster.routing = forward, because Sentinel clients do not follow -MOVED");
        string masterName = settings.Get(RespSection.SentinelMasterName);
        Expect(NodeNamePattern().IsMatch(masterName),
            "cluster.sentinel.master-name", $"expected letters, digits, '.', '_' and '-', got '{masterName}'");
        foreach (string seed in settings.SeedNodes) CheckSeed(seed, settings.Name, settings.EnableSsl);
        CheckEndpoint("cluster.resp.host", settings.Resp.Host);
        CheckEndpoint("cluster.http.host", settings.Http.Host);
        foreach (string host in settings.HttpAllowedHosts)
            Expect(Uri.CheckHostName(host) != UriHostNameType.Unknown,
                "cluster.http.allowed-hosts", $"expected host names without scheme, port or wildcard, got '{host}'");
        CheckEndpoint("akka.remote.dot-netty.tcp.hostname", settings.Remoting.Host);
        CheckPorts(settings);
        CheckExposure(settings, warnings);
    }

    private static void CheckSeed(string seed, string name, bool encrypted)
    {
        var match = SeedPattern().Match(seed);
        Expect(match.Success && int.TryParse(match.Groups["port"].ValueSpan, out int port) && port is > 0 and < 65536,
            "akka.cluster.seed-nodes", $"expected \"akka.{(encrypted ? "ssl." : "")}tcp://{name}@HOST:PORT\", got '{seed}'");
        Expect(match.Groups["ssl"].Success == encrypted,
            "akka.cluster.seed-nodes", $"'{seed}': remoting is {(encrypted ? "encrypted" : "not encrypted")}, so addresses must begin with "
            + $"{(encrypted ? "akka.ssl.tcp" : "akka.tcp")} on all nodes");
        Expect(match.Groups["system"].Value == name, "akka.cluster.seed-nodes",
            $"'{seed}' refers to a cluster named '{match.Groups["system"].Value}', but cluster.name is '{name}'");
    }

    private static void CheckEndpoint(string key, string host) => Expect(host.Length > 0, key, "expected an address, got ''");

    private static void CheckPorts(ClusterSettings settings)
    {
        (string Key, Endpoint Endpoint)[] all =
            [("cluster.resp.port", settings.Resp), ("cluster.http.port", settings.Http),
                ("akka.remote.dot-netty.tcp.port", settings.Remoting),
                ("cluster.sentinel.port", settings.Resp with { Port = settings.Get(RespSection.SentinelPort) })];
        for (int i = 0; i < all.Length; i++)
            for (int j = i + 1; j < all.Length; j++)
                Require(all[i].Endpoint.Port == 0 || all[i].Endpoint.Port != all[j].Endpoint.Port,
                    all[i].Key, $"and {all[j].Key} are both {all[i].Endpoint.Port}");
        Require(!IsAny(settings.Resp.Host) || settings.RespAnnounced.Host.Length > 0,
            "cluster.resp.host", $"= {settings.Resp.Host} needs cluster.resp.announce-host: the address at which clients reach this node");
        Expect(!IsAny(settings.Remoting.Host), "akka.remote.dot-netty.tcp.hostname", "expected the address at which other nodes reach "
            + $"this one, got '{settings.Remoting.Host}'");
    }

    /// <summary>Without a shared secret callers are unauthenticated, so remoting and HTTP must stay on loopback.</summary>
    private static void CheckExposure(ClusterSettings settings, List<string> warnings)
    {
        (string Key, string Host)[] guarded =
            [("akka.remote.dot-netty.tcp.hostname", settings.Remoting.Host), ("cluster.http.host", settings.Http.Host)];
        foreach (var (key, host) in guarded)
        {
            if (IsLoopback(host)) continue;
            Require(settings.AllowInsecure || settings.Secret.AreNeeded,
                key, $"= {host}: refused, because anyone on that network could act as a node. "
                + "Set the same cluster.secret on all nodes (`openssl rand -hex 32` generates one), use a loopback address, or set "
                + "cluster.allow-insecure = on");
        }

        if (settings.AllowInsecure && !settings.Secret.AreNeeded)
            warnings.Add("cluster.allow-insecure is on: remoting and HTTP accept unauthenticated callers");
        Require(!settings.RespTls || settings.Tls.AreGiven, "cluster.resp.tls", "= on needs cluster.tls.certificate");
        Require(!settings.HttpRequireTls || settings.EnableSsl, "cluster.http.require-tls", "= on needs cluster.tls.certificate");
    }

    public static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    public static bool IsAny(string host) =>
        IPAddress.TryParse(host, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));

    /// <param name="complaint">Follows the key and a colon.</param>
    private static void Expect(bool holds, string key, string complaint)
    {
        if (!holds) throw new SettingsException($"{key}: {complaint}") { Key = key };
    }

    /// <param name="rule">Continues a sentence that begins with the key.</param>
    private static void Require(bool holds, string key, string rule)
    {
        if (!holds) throw new SettingsException($"{key} {rule}") { Key = key };
    }

    [GeneratedRegex("^[a-zA-Z0-9][a-zA-Z0-9-]*$")]
    private static partial Regex NamePattern();

    [GeneratedRegex("^[a-zA-Z0-9][a-zA-Z0-9._-]*$")]
    private static partial Regex NodeNamePattern();

    [GeneratedRegex("^akka(?<ssl>\\.ssl)?\\.tcp://(?<system>[^@]+)@(?<host>.+):(?<port>[0-9]+)$")]
    private static partial Regex SeedPattern();
}
