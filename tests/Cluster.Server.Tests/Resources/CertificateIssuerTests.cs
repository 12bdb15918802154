using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Actors.Remoting;
using Cluster.Server.Resources;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public sealed class CertificateIssuerTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly SteppedTime _time = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_certificate_names_the_shared_name_first_and_every_host()
    {
        var authority = NodeAuthority.Create(_time.Now);
        var settings = SettingsWith(authority, "cluster.resp.host=db1", "cluster.tls.hosts=[balancer.example, \"fd00::7\"]");
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        using var issued = Trusted(settings, authority);
        Assert.Equal(NodeAuthority.SharedName, issued.GetNameInfo(X509NameType.DnsName, forIssuer: false));
        Assert.All(["db1", "balancer.example", "fd00::7", "127.0.0.1"], host => Assert.True(issued.MatchesHostname(host), host));
        Assert.False(issued.MatchesHostname("db2"));
    }

    [Fact]
    public void It_is_renewed_long_before_it_ends_for_years()
    {
        var authority = NodeAuthority.Create(_time.Now);
        var settings = SettingsWith(authority);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        for (int step = 0; step < 40; step++)
        {
            _time.Pass(TimeSpan.FromDays(20));
            using var issued = Trusted(settings, authority);
            Assert.True(issued.NotAfter - _time.Now > TimeSpan.FromDays(59));
        }
    }

    [Fact]
    public void A_renewal_that_fails_is_reported_and_tried_again_while_the_old_certificate_stays()
    {
        var authority = NodeAuthority.Create(_time.Now);
        var settings = SettingsWith(authority);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        File.Delete(settings.Authority!.Key);
        _time.Pass(TimeSpan.FromDays(31));
        Assert.Contains(settings.Authority.Key, issuer.Failure);
        Trusted(settings, authority).Dispose();

        File.WriteAllText(settings.Authority.Key, authority.Key);
        _time.Pass(TimeSpan.FromMinutes(1));
        Assert.Null(issuer.Failure);
    }

    [Theory]
    [InlineData(-365)]
    [InlineData(365)]
    [InlineData(365 * 100)]
    public void A_node_that_started_with_a_wrong_clock_has_a_valid_certificate_a_second_after_the_correction(int days)
    {
        var authority = NodeAuthority.Create(_time.Now);
        var settings = SettingsWith(authority);
        new CertificateIssuer(settings, NullLogger.Instance, _time).Dispose();
        _time.Now += TimeSpan.FromDays(days);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);

        _time.Jump(TimeSpan.FromDays(-days));
        Assert.Equal(TimeSpan.FromSeconds(1), _time.Period);
        Assert.Null(issuer.Failure);
        using var issued = Trusted(settings, authority);
        Assert.True(issued.NotAfter - issued.NotBefore < TimeSpan.FromDays(825));
    }

    [Theory]
    [InlineData(-365, 0, 0)]
    [InlineData(365, 0, 0)]
    [InlineData(60, 60, 0)]
    [InlineData(365, -1, 0)]
    [InlineData(-365, 0, 100)]
    [InlineData(365, 0, 100)]
    public void After_jumps_of_the_clock_the_certificate_is_valid_for_both_times_and_the_usual_length_returns(
        int firstDays, int secondDays, int passedDays)
    {
        var authority = NodeAuthority.Create(_time.Now);
        var settings = SettingsWith(authority);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        _time.Jump(TimeSpan.FromDays(firstDays));
        _time.Jump(TimeSpan.FromDays(secondDays));
        _time.Pass(TimeSpan.FromDays(passedDays));
        Trusted(settings, authority).Dispose();
        _time.Now -= TimeSpan.FromDays(firstDays + secondDays);
        Trusted(settings, authority).Dispose();

        _time.Pass(TimeSpan.Zero);
        using var issued = Trusted(settings, authority);
        Assert.Equal(90 + 1, Math.Round((issued.NotAfter - issued.NotBefore).TotalDays));
    }

    [Theory]
    [InlineData(-365)]
    [InlineData(365)]
    public void A_renewal_that_fails_at_a_jump_of_the_clock_covers_both_times_when_it_is_tried_again(int days)
    {
        var authority = NodeAuthority.Create(_time.Now);
        var settings = SettingsWith(authority);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        File.Delete(settings.Authority!.Key);
        _time.Jump(TimeSpan.FromDays(days));
        Assert.NotNull(issuer.Failure);
        File.WriteAllText(settings.Authority.Key, authority.Key);
        _time.Pass(TimeSpan.FromMinutes(1));

        Trusted(settings, authority).Dispose();
        _time.Now -= TimeSpan.FromDays(days);
        Trusted(settings, authority).Dispose();
    }

    [Fact]
    public void An_intermediate_RSA_authority_of_the_user_issues_certificates_that_its_root_vouches_for()
    {
        using var rootKey = ECDsa.Create();
        using var root = AuthorityRequest(new("CN=root", rootKey, HashAlgorithmName.SHA256))
            .CreateSelfSigned(_time.Now.AddDays(-2), _time.Now.AddDays(40));
        using var key = RSA.Create(2048);
        using var middle = AuthorityRequest(new("CN=middle", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1))
            .Create(root.SubjectName, X509SignatureGenerator.CreateForECDsa(rootKey), _time.Now.AddDays(-1), _time.Now.AddDays(30), [1]);
        string pem = string.Join("\r\n", key.ExportRSAPrivateKeyPem(), middle.ExportCertificatePem(), root.ExportCertificatePem());
        var authority = NodeAuthority.Parse(pem);
        Assert.DoesNotContain("KEY", authority.Certificates);

        var settings = SettingsWith(authority);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        using var issued = Trusted(settings, new NodeAuthority(root.ExportCertificatePem(), key: null));
        Assert.Equal(middle.NotAfter, issued.NotAfter);
        Assert.Contains("root", Assert.Throws<CryptographicException>(() => NodeAuthority.Parse(middle.ExportCertificatePem())).Message);
    }

    [Theory]
    [InlineData(-365 * 50)]
    [InlineData(3)]
    [InlineData(365 * 50)]
    public void An_authority_that_was_made_with_a_wrong_clock_issues_valid_certificates_afterwards(int days)
    {
        var authority = NodeAuthority.Create(_time.Now.AddDays(days));
        authority.Try(["db1"], _time.Now.AddDays(days));
        var settings = SettingsWith(authority);
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        Trusted(settings, authority).Dispose();
    }

    [Fact]
    public void Of_two_authorities_the_first_certificate_issues_whichever_key_comes_first()
    {
        var (old, next) = (NodeAuthority.Create(_time.Now), NodeAuthority.Create(_time.Now));
        var settings = SettingsWith(new NodeAuthority(next.Beside(old).Certificates, old.Beside(next).Key));
        using var issuer = new CertificateIssuer(settings, NullLogger.Instance, _time);
        Trusted(settings, next).Dispose();
        Assert.Equal(next.Key!.Trim(), old.Beside(next).Part(next.Fingerprints)!.Key!.Trim());
        Assert.Null(old.Part(next.Fingerprints));
    }

    private static CertificateRequest AuthorityRequest(CertificateRequest request)
    {
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }

    private ClusterSettings SettingsWith(NodeAuthority authority, params string[] definitions)
    {
        var (certificates, key) = (Path.Combine(_folder.Path, "authority.pem"), Path.Combine(_folder.Path, "authority.key"));
        File.WriteAllText(certificates, authority.Certificates);
        File.WriteAllText(key, authority.Key);
        string[] files = [$"cluster.tls.authority={certificates}", $"cluster.tls.authority-key={key}"];
        return SettingsLoader.Load([], [.. files, .. definitions], _folder.Path).Settings;
    }

    private X509Certificate2 Trusted(ClusterSettings settings, NodeAuthority authority)
    {
        var issued = X509Certificate2.CreateFromPemFile(settings.Tls.Certificate);
        using var chain = new X509Chain { ChainPolicy = RemotingTls.PolicyOf(authority.Roots())! };
        chain.ChainPolicy.ExtraStore.ImportFromPemFile(settings.Tls.Certificate);
        chain.ChainPolicy.VerificationTime = _time.Now.LocalDateTime;
        Assert.True(chain.Build(issued), string.Join(", ", chain.ChainStatus.Select(status => status.StatusInformation)));
        return issued;
    }

    /// <summary>Its one timer fires once for each step.</summary>
    private sealed class SteppedTime : TimeProvider
    {
        private TimerCallback? _tick;
        private TimeSpan _passed;

        public DateTimeOffset Now { get; set; } = DateTimeOffset.UtcNow;

        public TimeSpan Period { get; private set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => Now;

        public override long GetTimestamp() => _passed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _tick = callback;
            Period = period;
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public void Pass(TimeSpan time)
        {
            _passed += time;
            Jump(time);
        }

        public void Jump(TimeSpan time)
        {
            Now += time;
            _tick!(null);
        }
    }
}
