using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Cluster.Bench.Compare.Load;

namespace Cluster.Bench.Compare.Servers;

/// <summary>
/// Starts each kind of server on the loopback address. Cluster has the defaults of `cluster start`. The others have their own, except that
/// every write is synced before its reply. A start returns once the server has acknowledged a write.
/// </summary>
internal sealed class Launcher(Workplace place)
{
    public const string ValkeyProgram = "valkey-server", GarnetProgram = "garnet-server", EtcdProgram = "etcd", KvrocksProgram = "kvrocks";

    private const string Host = "127.0.0.1";

    /// <summary>The path of a build of valkey-json, which Valkey then loads.</summary>
    public static string? JsonModule => Environment.GetEnvironmentVariable("CLUSTER_JSON_MODULE");

    /// <summary>The versions of the other servers that were started.</summary>
    public SortedSet<string> Versions { get; } = [];

    public Server Nodes(string program, int count, int? shards = null, bool usesTls = false, string[]? settings = null)
    {
        string folder = place.NewFolder();
        var certificate = usesTls ? new Certificate(folder) : null;
        int[] resp = Ports(count), http = Ports(count), remoting = Ports(count);
        var seeds = remoting.Select(port => $"\"akka{(usesTls ? ".ssl" : "")}.tcp://cluster@{Host}:{port}\"");
        // These two give the last release the defaults of this build.
        List<string> shared = ["cluster.defaults=0.5", "cluster.reads=quorum", .. settings ?? []];
        if (count > 1) shared.AddRange($"cluster.bootstrap-expect={count}", $"akka.cluster.seed-nodes=[{string.Join(',', seeds)}]");
        if (shards is not null) shared.Add($"cluster.shards={shards}");
        if (usesTls) shared.AddRange("cluster.tls.certificate=node.pem", "cluster.resp.tls=on");
        var processes = Enumerable.Range(0, count).Select(i => place.Start(
            folder, program, ["node", "--data", $"node-{i}", .. shared.Concat(Own(i)).SelectMany(setting => (string[])["-D", setting])],
            certificate is null ? [] : [("SSL_CERT_FILE", certificate.Pem)])).ToArray();
        var server = new Server(new Target(Addresses(resp)) { Tls = certificate?.Client, Authority = certificate?.Pem }, processes)
        {
            IsCold = true,
            HttpPorts = http,
            Compaction = (MergedGigabytes, "GB merged"),
        };
        return Ready(server, folder, processes);

        double MergedGigabytes() => Counter.Sum(Counter.Scrape(http[..1], certificate?.Client), "cluster_shard_merged_bytes_total") / 1e9;

        string[] Own(int i) =>
        [
            $"cluster.node-name=node-{i}", $"cluster.resp.port={resp[i]}", $"cluster.http.port={http[i]}",
            $"akka.remote.dot-netty.tcp.port={remoting[i]}",
        ];
    }

    public Server Baseline(int followers = 0)
    {
        List<Process> processes = [];
        int[] ports = Ports(1 + followers);
        Server? server = null;
        foreach (int[] own in (int[][])[.. ports[1..].Select(port => (int[])[port]), ports])
        {
            string folder = place.NewFolder();
            processes.Add(place.Start(folder, Servers.Baseline.Program, [Servers.Baseline.Argument, .. own.Select(port => $"{port}")]));
            server = Ready(new Server(new Target(Addresses(own[..1])), [.. processes]), folder, [.. processes]);
        }

        return server!;
    }

    /// <summary>With replicas, clients send WAIT 1 after their writes.</summary>
    public Server Valkey(int replicas = 0, bool usesTls = false)
    {
        string folder = place.NewFolder();
        var certificate = usesTls ? new Certificate(folder) : null;
        int[] ports = Ports(1 + replicas);
        var processes = ports.Select(port => place.Start(folder, ValkeyProgram,
        [
            "--bind", Host, "--dir", Directory.CreateDirectory(Path.Combine(folder, $"{port}")).FullName,
            "--save", "", "--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0",
            .. JsonModule is null ? [] : (string[])["--loadmodule", JsonModule],
            .. port == ports[0] ? [] : (string[])["--replicaof", Host, $"{ports[0]}"],
            .. certificate is null ? ["--port", $"{port}"] : (string[])
            [
                "--port", "0", "--tls-port", $"{port}", "--tls-auth-clients", "no", "--tls-replication", "yes",
                "--tls-cert-file", certificate.Pem, "--tls-key-file", certificate.Pem, "--tls-ca-cert-file", certificate.Pem,
            ],
        ])).ToArray();
        var target = new Target(Addresses(ports[..1]))
        {
            Tls = certificate?.Client, Authority = certificate?.Pem, Wait = replicas > 0 ? ["WAIT", "1", "0"] : [],
        };
        var server = new Server(target, processes)
        {
            Compaction = (() => double.Parse(Info("persistence", "aof_rewrites"), CultureInfo.InvariantCulture), "× rewritten"),
            Replica = Addresses(ports[1..]).FirstOrDefault(),
        };
        Ready(server, folder, processes);
        Versions.Add($"Valkey {Info("server", "valkey_version")}");
        return server;

        string Info(string section, string field) => Resp.Info(target, target.Addresses[0], section, field);
    }

    /// <summary>
    /// Its device FileStream opens the log with O_SYNC. RandomAccess uses O_DIRECT, and never flushes the disk's cache. Without a thread
    /// for each client from the start, it takes many seconds to reach its rate of synced writes.
    /// </summary>
    public Server Garnet(bool usesTls = false)
    {
        string folder = place.NewFolder();
        var certificate = usesTls ? new Certificate(folder) : null;
        int port = Ports(1)[0];
        var process = place.Start(folder, GarnetProgram,
        [
            "--bind", Host, "--port", $"{port}", "--checkpointdir", folder,
            "--aof", "--aof-commit-wait", "--aof-commit-freq", "0", "--device-type", "FileStream", "--minthreads", "64",
            .. certificate is null ? [] : (string[])
                ["--tls", "--cert-file-name", certificate.Pkcs12, "--client-certificate-required", "false"],
        ]);
        var target = new Target(Addresses([port])) { Tls = certificate?.Client };
        var server = Ready(new Server(target, [process]) { IsCold = true }, folder, [process]);
        Versions.Add($"Garnet {Resp.Info(target, target.Addresses[0], "server", "garnet_version")}");
        return server;
    }

    /// <summary>It keeps its values on disk, in RocksDB.</summary>
    public Server Kvrocks()
    {
        string folder = place.NewFolder();
        int port = Ports(1)[0];
        var process = place.Start(
            folder, KvrocksProgram, ["--bind", Host, "--port", $"{port}", "--dir", folder, "--rocksdb.write_options.sync", "yes"]);
        var target = new Target(Addresses([port]));
        var server = Ready(new Server(target, [process]), folder, [process]);
        Versions.Add($"Kvrocks {Resp.Info(target, target.Addresses[0], "server", "kvrocks_version")}");
        return server;
    }

    public Server Etcd()
    {
        string folder = place.NewFolder();
        int[] clients = Ports(3), peers = Ports(3);
        string members = string.Join(',', peers.Select((port, i) => $"node-{i}={Url(port)}"));
        var processes = Enumerable.Range(0, 3).Select(i => place.Start(folder, EtcdProgram,
        [
            "--name", $"node-{i}", "--data-dir", $"node-{i}", "--initial-cluster", members,
            "--listen-client-urls", Url(clients[i]), "--advertise-client-urls", Url(clients[i]),
            "--listen-peer-urls", Url(peers[i]), "--initial-advertise-peer-urls", Url(peers[i]),
        ])).ToArray();
        Versions.Add($"etcd {Workplace.Ask(EtcdProgram, "--version").Split(' ')[^1]}");
        return Ready(new Server(new Target(Addresses(clients)) { IsEtcd = true }, processes), folder, processes);

        static string Url(int port) => $"http://{Host}:{port}";
    }

    /// <summary>A read at another member would take a round trip more.</summary>
    public static DnsEndPoint LeaderOfEtcd(Server etcd) =>
        etcd.Target.Addresses.First(address => Counter.Sum(Counter.Scrape([address.Port], tls: null), "etcd_server_is_leader") == 1);

    /// <summary>Checks that they are free. The load would otherwise overwrite the keys of whatever listens there.</summary>
    private int[] Ports(int count)
    {
        int[] ports = [.. Enumerable.Range(0, count).Select(_ => place.NextPort())];
        foreach (int port in ports)
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            try
            {
                listener.Start();
            }
            catch (SocketException error)
            {
                throw new IOException($"port {port}: {error.Message}; choose others with --port", error);
            }
        }

        return ports;
    }

    private static DnsEndPoint[] Addresses(int[] ports) => [.. ports.Select(port => new DnsEndPoint(Host, port))];

    private static Server Ready(Server server, string folder, Process[] processes)
    {
        string? problem = null;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < 2 * Connection.Patience; Thread.Sleep(200))
        {
            if (processes.Any(process => process.HasExited)) break;
            try
            {
                if ((problem = Generator.Run(server.Target, Work.Set, TimeSpan.FromMilliseconds(50)).FirstError) is null) return server;
            }
            catch (Exception error) when (error is IOException or SocketException)
            {
                problem = error.Message;
            }
        }

        throw new IOException($"it did not start: {problem}\n{Workplace.LogEnd(folder)}");
    }
}
