using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public class CertificateChainTests
{
    [Theory]
    [InlineData("fullchain.pem")]
    [InlineData("node.pfx")]
    public async Task A_client_that_knows_only_the_root_verifies_both_ports(string name)
    {
        using var folder = new TemporaryFolder();
        using var root = Issue("root", null);
        using var intermediate = Issue("intermediate", root);
        using var leaf = Issue("cluster.internal", intermediate);
        X509Certificate2Collection chain = [leaf, X509CertificateLoader.LoadCertificate(intermediate.RawData)];
        string file = folder.File(name, $"{chain.ExportCertificatePems()}\n{leaf.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}");
        if (name == "node.pfx") await File.WriteAllBytesAsync(file, chain.Export(X509ContentType.Pkcs12)!);
        string[] settings =
        [
            "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", "cluster.resp.tls=on",
            $"cluster.tls.certificate={file}",
        ];
        var output = new FirstLine();
        var loaded = SettingsLoader.Load([], settings, Path.Combine(folder.Path, "data"));
        await using var node = new NodeHost(loaded, output, NullLoggerFactory.Instance);
        await node.StartAsync();
        string[] ready = (await output.Line.Task.WaitAsync(TimeSpan.FromSeconds(90))).Split(' ', '=');

        foreach (string port in (string[])["resp", "remoting"])
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPEndPoint.Parse(ready[Array.IndexOf(ready, port) + 1]));
            await using var stream = new SslStream(socket.GetStream());
            var policy =
                new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            policy.CustomTrustStore.Add(root);
            await stream.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = "cluster.internal", CertificateChainPolicy = policy });
            Assert.Equal(leaf.Thumbprint, stream.RemoteCertificate!.GetCertHashString());
        }
    }

    private static X509Certificate2 Issue(string name, X509Certificate2? issuer)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(name != "cluster.internal", false, 0, true));
        if (issuer is null) return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        using var signed = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, [1]);
        return signed.CopyWithPrivateKey(key);
    }

    private sealed class FirstLine : StringWriter
    {
        public TaskCompletionSource<string> Line { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void WriteLine(string? value) => Line.TrySetResult(value ?? "");
    }
}
