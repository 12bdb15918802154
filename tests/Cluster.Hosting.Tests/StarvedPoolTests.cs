using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Cluster.Node.Tests;
using Cluster.Platform.Memory;
using Xunit;

namespace Cluster.Hosting.Tests;

[Trait("Tier", "2"), Collection(nameof(WholeProcess))]
public class StarvedPoolTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Embedded_nodes_elect_commit_and_serve_new_clients_while_the_thread_pool_runs_nothing(bool hasTls)
    {
        using var folder = new TemporaryFolder();
        var settings = hasTls ? TlsSettings(folder) : [];
        using var leader = StartProcess(folder, settings);
        try
        {
            string ready = (await leader.StandardOutput.ReadLineAsync().WaitAsync(Client.Patience))!;
            await using var nodes = await ClusterNodes.StartAsync(2, options =>
            {
                options.SeedNodes.Add($"akka.{(hasTls ? "ssl." : "")}tcp://cluster@{ready.Split("remoting=")[1]}");
                foreach (var (key, value) in settings) options.Settings[key] = value;
            });
            WhileStarved(() =>
            {
                Assert.Equal("+OK", Call(nodes[0], hasTls, "SET", "before", "1"));
                leader.Kill();
                leader.WaitForExit();
                Assert.Equal("+OK", Call(nodes[0], hasTls, "SET", "after", "2"));
                // The shard's timer ends this wait. It outlasts the election timeout.
                Assert.Equal("*-1", Call(nodes[1], hasTls, "BLPOP", "nothing", "2"));
                string large = new('x', 4 << 20);
                foreach (var node in nodes)
                {
                    Assert.Equal("+OK", Call(node, hasTls, "SET", "large", large));
                    Assert.Equal(large, Call(node, hasTls, "GET", "large"));
                    Assert.Equal(":2", Call(node, hasTls, "EXISTS", "before", "after"));
                    Assert.Equal("*3", Call(node, hasTls, "SUBSCRIBE", "news"));
                    Assert.Equal("# Server", Call(node, hasTls, "INFO"));
                }

                const string library = "#!lua name=own\nredis.register_function('one', function() return 1 end)";
                Assert.Equal("own", Call(nodes[0], hasTls, "FUNCTION", "LOAD", "REPLACE", library));
            });
        }
        finally
        {
            leader.Kill();
            await leader.WaitForExitAsync();
        }
    }

    [Theory]
    [InlineData(false, "127.0.0.1")]
    [InlineData(true, "localhost")]
    public async Task An_embedded_node_commits_with_a_peer_that_has_restarted_while_the_thread_pool_runs_nothing(bool hasTls, string host)
    {
        using var folder = new TemporaryFolder();
        var settings = hasTls ? TlsSettings(folder) : [];
        settings["akka.remote.dot-netty.tcp.hostname"] = host;
        Dictionary<string, string> outside = new(settings) { ["akka.remote.dot-netty.tcp.port"] = $"{Ports.Take()}" };
        var peer = StartProcess(folder, outside);
        try
        {
            string ready = (await peer.StandardOutput.ReadLineAsync().WaitAsync(Client.Patience))!;
            await using var nodes = await ClusterNodes.StartAsync(2, options =>
            {
                options.SeedNodes.Add($"akka.{(hasTls ? "ssl." : "")}tcp://cluster@{ready.Split("remoting=")[1]}");
                foreach (var (key, value) in settings) options.Settings[key] = value;
            });
            // From here on, no majority lacks the peer.
            await nodes[1].DisposeAsync();
            WhileStarved(() =>
            {
                Assert.Equal("+OK", Call(nodes[0], hasTls, "SET", "before", "1"));
                peer.Kill();
                peer.WaitForExit();
                peer.Dispose();
                peer = StartProcess(folder, outside);
                Assert.Equal("+OK", Call(nodes[0], hasTls, "SET", "after", "2"));
                Assert.Equal(":2", Call(nodes[0], hasTls, "EXISTS", "before", "after"));
            });
        }
        finally
        {
            peer.Kill();
            await peer.WaitForExitAsync();
            peer.Dispose();
        }
    }

    [Fact]
    public async Task A_read_that_has_waited_for_memory_is_answered_while_the_thread_pool_runs_nothing()
    {
        await using var node = await ClusterNode.StartAsync();
        string large = new('x', 256 << 10);
        Assert.Equal("+OK", Call(node, hasTls: false, "SET", "large", large));
        WhileStarved(() =>
        {
            using var socket = new TcpClient { ReceiveTimeout = (int)Client.Patience.TotalMilliseconds };
            socket.Connect(IPEndPoint.Parse(node.Endpoint));
            using var reader = new StreamReader(socket.GetStream());
            long held = MemoryBudget.OfProcess.ClientBytesMax / 4 * 3;
            MemoryBudget.OfProcess.ChargeClients(held);
            try
            {
                // The connection sends the first reply alone only when it begins to wait for the second.
                socket.GetStream().Write("GET missing\r\nGET large\r\n"u8);
                Assert.Equal("$-1", reader.ReadLine());
                Assert.Equal(0, socket.Available);
            }
            finally
            {
                MemoryBudget.OfProcess.ChargeClients(-held);
            }

            Assert.Equal(($"${large.Length}", large), (reader.ReadLine(), reader.ReadLine()));
        });
    }

    private static void WhileStarved(Action test)
    {
        ThreadPool.GetMinThreads(out int least, out _);
        ThreadPool.GetMaxThreads(out int most, out int ports);
        Assert.True(ThreadPool.SetMaxThreads(Math.Max(least, Environment.ProcessorCount), ports));
        var released = new ManualResetEventSlim();
        try
        {
            for (int i = 0; i < least + 1000; i++) ThreadPool.QueueUserWorkItem(_ => released.Wait());
            var behind = Task.Factory.StartNew(() => { }, default, TaskCreationOptions.PreferFairness, TaskScheduler.Default);
            test();
            Assert.False(behind.IsCompleted, "the pool was not starved");
        }
        finally
        {
            released.Set();
            ThreadPool.SetMaxThreads(most, ports);
        }
    }

    /// <summary>On a new connection, without the pool. Returns the first line of the reply, or of a bulk reply's content.</summary>
    /// <summary>An election can outlast a command, and a node without a majority closes its connections.</summary>
    private static string? Call(ClusterNode node, bool hasTls, params string[] words)
    {
        for (var waited = Stopwatch.StartNew(); ;)
        {
            string? reply = CallOnce(node, hasTls, words);
            if (reply is not (null or ['-', ..]) || waited.Elapsed > Client.Patience) return reply;
        }
    }

    private static string? CallOnce(ClusterNode node, bool hasTls, string[] words)
    {
        using var socket = new TcpClient();
        socket.SendTimeout = socket.ReceiveTimeout = (int)Client.Patience.TotalMilliseconds;
        socket.Connect(IPEndPoint.Parse(node.Endpoint));
        Stream stream = hasTls ? new SslStream(socket.GetStream(), false, static (_, _, _, _) => true) : socket.GetStream();
        (stream as SslStream)?.AuthenticateAsClient("node");
        using var reader = new StreamReader(stream);
        stream.Write(Encoding.ASCII.GetBytes($"*{words.Length}\r\n{string.Concat(words.Select(w => $"${w.Length}\r\n{w}\r\n"))}"));
        string? line = reader.ReadLine();
        return line is ['$', not '-', ..] ? reader.ReadLine() : line;
    }

    private static Dictionary<string, string> TlsSettings(TemporaryFolder folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        string file = folder.File("node.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        return new() { ["cluster.resp.tls"] = "on", ["cluster.tls.certificate"] = file, ["cluster.tls.verify"] = "off" };
    }

    private static Process StartProcess(TemporaryFolder folder, Dictionary<string, string> settings)
    {
        string[] definitions =
        [
            "cluster.node-name=outside", $"cluster.data-dir={folder.Path}/data", "akka.loglevel=ERROR", "cluster.resp.port=0",
            "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", .. settings.Select(setting => $"{setting.Key}={setting.Value}"),
        ];
        var arguments = definitions.SelectMany(definition => new[] { "-D", definition });
        string program = BuiltProgram.File;
        return Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
    }
}
