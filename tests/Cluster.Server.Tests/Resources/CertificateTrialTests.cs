using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Server.Resources;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public sealed class CertificateTrialTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_clusters_own_authority_and_a_sound_one_below_a_lax_root_pass()
    {
        Assert.Null(Record.Exception(() => NodeAuthority.Create(Now).TryStrictly(["db1"], Now)));
        Assert.Null(Record.Exception(() => With(FlawedAuthority.None).TryStrictly(["db1"], Now)));
    }

    [Theory]
    [InlineData(FlawedAuthority.Sha1, "CN=Example issuer is signed with SHA-1")]
    [InlineData(FlawedAuthority.SmallKey, "RSA key of 1024 bits")]
    [InlineData(FlawedAuthority.NotCritical, "basic constraints are not marked critical")]
    [InlineData(FlawedAuthority.NoKeyUsage, "no key usage")]
    [InlineData(FlawedAuthority.NoKeyId, "no subject key identifier")]
    public void A_cluster_cannot_choose_an_authority_that_strict_clients_refuse(string flaw, string cause) =>
        Assert.Contains(cause, Assert.Throws<CryptographicException>(() => With(flaw).TryStrictly(["db1"], Now)).Message);

    [Fact]
    public void A_cluster_that_has_such_an_authority_still_issues_certificates_and_names_the_flaw()
    {
        var lax = With(FlawedAuthority.NotCritical);
        lax.Try(["db1"], Now);
        using var issuer = new CertificateIssuer(SettingsWith(lax), NullLogger.Instance, TimeProvider.System);
        Assert.Null(issuer.Failure);
        Assert.Contains("not marked critical", issuer.Flaw);
    }

    [Fact, Trait("Platform", "Linux")]
    public void A_node_keeps_its_certificate_if_it_cannot_shake_hands_with_the_one_that_it_has_issued()
    {
        var settings = SettingsWith(NodeAuthority.Create(Now));
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, TimeProvider.System);
        string before = File.ReadAllText(settings.Tls.Certificate);

        SettingsWith(With(FlawedAuthority.Sha1));

        Assert.Matches("a TLS handshake fails: .*SHA-1.*keeps its previous certificate", issuer.RenewNow());
        Assert.Equal(before, File.ReadAllText(settings.Tls.Certificate));
    }

    [Fact, Trait("Platform", "Linux")]
    public void A_file_that_fails_a_handshake_replaces_no_certificate_and_stops_only_a_node_without_data()
    {
        var files = new TlsFiles(_folder.File("node.pem", NodeAuthority.Create(Now).Issue("db1", [], Now, Now)), "", "", Verify: false);
        using var running = new NodeCertificate(files, NullLogger.Instance);
        string before = running.Current.Thumbprint;

        File.WriteAllText(files.Certificate, With(FlawedAuthority.Sha1).Issue("db1", [], Now, Now));

        Assert.Contains("a TLS handshake fails", running.Reload());
        Assert.Equal(before, running.Current.Thumbprint);
        Assert.Contains("SHA-1", Assert.Throws<SettingsException>(() => new NodeCertificate(files, NullLogger.Instance)).Message);
        using var withData = new NodeCertificate(files, NullLogger.Instance, mustStart: true);
        Assert.Contains("SHA-1", withData.HandshakeFailure);

        File.WriteAllText(files.Certificate, NodeAuthority.Create(Now).Issue("db1", [], Now, Now));
        Assert.Null(withData.Reload());
        Assert.Null(withData.HandshakeFailure);
    }

    [Fact]
    public async Task An_own_certificate_is_judged_by_the_strict_rules_up_to_its_trusted_root()
    {
        var sound = NodeAuthority.Create(Now);
        var files = new TlsFiles(_folder.File("node.pem", sound.Issue("db1", [], Now, Now)), "", "", Verify: true);
        using var running = new NodeCertificate(files, NullLogger.Instance);
        await running.ShowToPeers(sound.Roots());
        Assert.Null(running.Flaw);

        using var issuer = X509Certificate2.CreateFromPem(sound.Certificates, sound.Key);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var bare = new CertificateRequest("CN=db1", key, HashAlgorithmName.SHA256).Create(issuer, Now, Now.AddDays(90), [1]);
        File.WriteAllText(files.Certificate, $"{bare.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        Assert.Null(running.Reload());
        await running.ShowToPeers(sound.Roots());
        Assert.Contains("CN=db1 has no authority key identifier", running.Flaw);

        using var laxKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=lax", laxKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var root = request.CreateSelfSigned(Now.AddDays(-2), Now.AddYears(1));
        var lax = new NodeAuthority(root.ExportCertificatePem() + "\n", laxKey.ExportPkcs8PrivateKeyPem() + "\n");
        File.WriteAllText(files.Certificate, lax.Issue("db1", [], Now, Now));
        Assert.Null(running.Reload());
        await running.ShowToPeers(lax.Roots());
        Assert.Contains("CN=lax is flawed: it names no key usage", running.Flaw);
    }

    [Fact]
    public void Of_two_authorities_with_equal_names_each_is_found_beside_the_other_with_its_own_root_and_key()
    {
        var (old, next) = (With(FlawedAuthority.None), With(FlawedAuthority.None));
        foreach (var both in new[] { old.Beside(next), next.Beside(old) })
        {
            var found = both.Besides(next.Fingerprints)!;
            Assert.Equal(old.Fingerprints, found.Fingerprints);
            Assert.Equal(old.Key, found.Key);
        }

        Assert.Null(next.Besides(next.Fingerprints));
    }

    private static NodeAuthority With(string flaw) => NodeAuthority.Parse(FlawedAuthority.With(flaw));

    private ClusterSettings SettingsWith(NodeAuthority authority)
    {
        var (certificates, key) = (_folder.File("authority.pem", authority.Certificates), _folder.File("authority.key", authority.Key!));
        string[] files = [$"cluster.tls.authority={certificates}", $"cluster.tls.authority-key={key}"];
        return SettingsLoader.Load([], files, _folder.Path).Settings;
    }
}
