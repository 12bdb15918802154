using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Server.Resources;
using Cluster.Server.Tests.Support;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public class NodeCertificateTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_replaced_certificate_is_loaded_only_once_its_key_is_replaced_too()
    {
        using var folder = new TemporaryFolder();
        var (certificate, key, _) = Issue();
        string[] definitions =
            [$"cluster.tls.certificate={folder.File("node.pem", certificate)}", $"cluster.tls.key={folder.File("node.key", key)}"];
        var log = new LogSignals();
        using var shown = new NodeCertificate(SettingsLoader.Load([], definitions, null).Settings.Tls, log);

        (certificate, key, string thumbprint) = Issue();
        Replace("node.pem", certificate);
        await log.Reported.WaitAsync(Patience);
        Assert.NotEqual(thumbprint, shown.Current.Thumbprint);
        Replace("node.key", key);
        await log.Informed.WaitAsync(Patience);
        Assert.Equal(thumbprint, shown.Current.Thumbprint);

        void Replace(string name, string content) =>
            File.Move(folder.File(name + ".new", content), Path.Combine(folder.Path, name), overwrite: true);
    }

    [Fact]
    public async Task A_new_certificate_of_an_untrusted_authority_is_used_with_a_warning()
    {
        using var folder = new TemporaryFolder();
        var (certificate, key, _) = Issue();
        var files = new TlsFiles(folder.File("node.pem", $"{certificate}\n{key}"), "", "", Verify: true);
        var log = new LogSignals();
        using var shown = new NodeCertificate(files, log);

        (certificate, key, string thumbprint) = Issue();
        File.Move(folder.File("node.new", $"{certificate}\n{key}"), files.Certificate, overwrite: true);
        await log.Warned.WaitAsync(Patience);
        Assert.Equal(thumbprint, shown.Current.Thumbprint);
    }

    [Fact]
    public async Task A_certificate_for_peers_is_judged_at_the_start_by_the_configured_roots()
    {
        using var folder = new TemporaryFolder();
        var (certificate, key, _) = Issue();
        var log = new LogSignals();
        using var shown = new NodeCertificate(new TlsFiles(folder.File("node.pem", $"{certificate}\n{key}"), "", "", Verify: true), log);

        await shown.ShowToPeers([X509Certificate2.CreateFromPem(certificate)]);
        Assert.False(shown.IsRefused || log.Warned.IsCompleted);
        await shown.ShowToPeers([X509Certificate2.CreateFromPem(Issue().Certificate)]);
        Assert.True(shown.IsRefused && log.Warned.IsCompleted);
    }

    [Theory]
    [InlineData("other.example", -1)]
    [InlineData("cluster.internal", 1)]
    public async Task A_renewal_with_another_name_or_a_later_start_gets_a_warning(string name, int validFromDay)
    {
        using var folder = new TemporaryFolder();
        var (first, second) = (Issue(), Issue(name, validFromDay));
        var files = new TlsFiles(folder.File("node.pem", $"{first.Certificate}\n{first.Key}"), "", "", Verify: true);
        var log = new LogSignals();
        using var shown = new NodeCertificate(files, log);
        await shown.ShowToPeers([X509Certificate2.CreateFromPem(first.Certificate), X509Certificate2.CreateFromPem(second.Certificate)]);
        Assert.False(log.Warned.IsCompleted);

        File.Move(folder.File("node.new", $"{second.Certificate}\n{second.Key}"), files.Certificate, overwrite: true);
        await log.Warned.WaitAsync(Patience);
    }

    [Fact]
    public async Task Expiry_is_logged_when_it_happens()
    {
        using var folder = new TemporaryFolder();
        var (certificate, key, _) = Issue();
        var files = new TlsFiles(folder.File("node.pem", certificate), folder.File("node.key", key), "", Verify: true);
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow.AddDays(30).AddHours(-1));
        var log = new LogSignals();
        using var shown = new NodeCertificate(files, log, time);
        await log.Warned.WaitAsync(Patience);
        Assert.False(log.Reported.IsCompleted);

        time.Advance(TimeSpan.FromHours(1));
        await log.Reported.WaitAsync(Patience);
    }

    [Theory]
    [InlineData(20, 40)]
    [InlineData(40, 20)]
    public async Task A_certificate_expires_with_the_first_authority_of_its_chain(int rootDays, int intermediateDays)
    {
        using var folder = new TemporaryFolder();
        var time = new ManualTimeProvider(DateTimeOffset.UtcNow);
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256), rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256),
            intermediateKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var root = Sign("root", rootKey, "root", rootKey, rootDays);
        using var intermediate = Sign("intermediate", intermediateKey, "root", rootKey, intermediateDays);
        using var own = Sign("cluster.internal", key, "intermediate", intermediateKey, days: 60);
        string pem = $"{own.ExportCertificatePem()}\n{intermediate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}";
        var log = new LogSignals();
        using var shown = new NodeCertificate(new TlsFiles(folder.File("node.pem", pem), "", "", Verify: true), log, time);
        await shown.ShowToPeers([root]);
        Assert.False(shown.IsRefused);
        Assert.Equal((rootDays < intermediateDays ? root : intermediate).NotAfter.ToUniversalTime(), shown.NotAfter);

        time.Advance(TimeSpan.FromDays(21));
        Assert.True(shown.IsRefused);
        await log.Reported.WaitAsync(Patience);
    }

    [Fact]
    public async Task A_certificate_outlives_its_root_if_a_renewed_root_is_trusted_too()
    {
        using var folder = new TemporaryFolder();
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256), rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 old = Sign("root", rootKey, "root", rootKey, 5), renewed = Sign("root", rootKey, "root", rootKey, 90);
        using var own = Sign("cluster.internal", key, "root", rootKey, days: 60);
        string pem = $"{own.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}";
        using var shown = new NodeCertificate(new TlsFiles(folder.File("node.pem", pem), "", "", Verify: true), new LogSignals());
        await shown.ShowToPeers([old, renewed]);
        Assert.Equal(own.NotAfter.ToUniversalTime(), shown.NotAfter);
    }

    [Fact]
    public void A_cross_signature_that_peers_may_not_need_does_not_end_a_certificate()
    {
        using var folder = new TemporaryFolder();
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256), rootKey = ECDsa.Create(ECCurve.NamedCurves.nistP256),
            intermediateKey = ECDsa.Create(ECCurve.NamedCurves.nistP256), oldKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var crossed = Sign("root", rootKey, "old root", oldKey, days: 5);
        using var intermediate = Sign("intermediate", intermediateKey, "root", rootKey, days: 90);
        using var own = Sign("cluster.internal", key, "intermediate", intermediateKey, days: 60);
        string pem = $"{new X509Certificate2Collection { own, intermediate, crossed }.ExportCertificatePems()}\n"
            + key.ExportPkcs8PrivateKeyPem();
        using var shown = new NodeCertificate(new TlsFiles(folder.File("node.pem", pem), "", "", Verify: false), new LogSignals());
        Assert.Equal(own.NotAfter.ToUniversalTime(), shown.NotAfter);
    }

    private static X509Certificate2 Sign(string name, ECDsa key, string issuer, ECDsa issuerKey, int days)
    {
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(name != "cluster.internal", false, 0, critical: true));
        return request.Create(new X500DistinguishedName($"CN={issuer}"), X509SignatureGenerator.CreateForECDsa(issuerKey),
            DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(days), [1]);
    }

    private static (string Certificate, string Key, string Thumbprint) Issue(string name = "cluster.internal", int validFromDay = -1)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(validFromDay), DateTimeOffset.UtcNow.AddDays(30));
        return (certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem(), certificate.Thumbprint);
    }
}
