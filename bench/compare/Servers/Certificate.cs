using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.Bench.Compare.Servers;

/// <summary>A self-signed certificate for one run, in the forms that the servers read.</summary>
internal sealed class Certificate
{
    private const string Name = "cluster.internal";

    public Certificate(string folder)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(Name);
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(90));
        (Pem, Pkcs12) = (Path.Combine(folder, "node.pem"), Path.Combine(folder, "node.pfx"));
        File.WriteAllLines(Pem, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        File.WriteAllBytes(Pkcs12, certificate.Export(X509ContentType.Pkcs12));
        Client = new SslClientAuthenticationOptions
        {
            TargetHost = Name,
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { X509CertificateLoader.LoadCertificate(certificate.RawData) },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        };
    }

    /// <summary>The path of the certificate and its key.</summary>
    public string Pem { get; }

    public string Pkcs12 { get; }

    public SslClientAuthenticationOptions Client { get; }
}
