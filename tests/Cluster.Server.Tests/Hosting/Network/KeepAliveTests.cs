using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Hosting.Network;

public class KeepAliveTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Platform", "Linux")]
    public async Task The_kernel_has_a_keepalive_timer_for_a_silent_client(bool hasTls)
    {
        using var folder = new TemporaryFolder();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        string file = folder.File("node.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        string[] tls = hasTls ? ["cluster.resp.tls=on", $"cluster.tls.certificate={file}"] : [];
        var loaded = SettingsLoader.Load(
            [], ["cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", .. tls], Path.Combine(folder.Path, "d"));
        await using var node = new NodeHost(loaded, TextWriter.Null, NullLoggerFactory.Instance);
        await node.StartAsync();
        var port = IPEndPoint.Parse((await node.Ready.WaitAsync(TimeSpan.FromSeconds(90))).Resp);
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(port);

        // The node's end: established, with empty queues and the kind of timer that probes.
        string row = $":{port.Port:X4} 0100007F:{((IPEndPoint)client.Client.LocalEndPoint!).Port:X4} 01 00000000:00000000 02:";
        Assert.True(SpinWait.SpinUntil(() => File.ReadAllText("/proc/net/tcp").Contains(row), TimeSpan.FromSeconds(30)));
    }
}
