using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.Server.Resources;

/// <summary>The certificate authority of a cluster's nodes. All texts are PEM.</summary>
/// <param name="certificates">The issuing one, and then those up to its root.</param>
internal sealed class NodeAuthority(string certificates, string? key)
{
    /// <summary>The first name of each node's certificate, by which nodes know each other. No public authority may issue it.</summary>
    public const string SharedName = "cluster.internal";

    public const int PinBytes = 16;

    public static readonly TimeSpan NodeLifetime = TimeSpan.FromDays(90);

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(30 * 365);

    /// <summary>Other machines' clocks may be behind.</summary>
    private static readonly TimeSpan Backdating = TimeSpan.FromDays(1);

    private static readonly Oid ServerUse = new("1.3.6.1.5.5.7.3.1"), ClientUse = new("1.3.6.1.5.5.7.3.2");

    public string Certificates => certificates;

    /// <summary>Null if this node cannot issue certificates.</summary>
    public string? Key => key;

    /// <summary>Stands for exactly these certificates, however their file is written.</summary>
    /// <exception cref="CryptographicException">They cannot be read.</exception>
    public byte[] Pin => SHA256.HashData([.. Roots().SelectMany(certificate => certificate.RawData)])[..PinBytes];

    public static NodeAuthority Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string subject = $"CN=Cluster authority {RandomNumberGenerator.GetHexString(8)}";
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using var certificate = request.CreateSelfSigned(now - Backdating, now + Lifetime);
        return new(certificate.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    /// <summary>Takes the certificates and the key, if any, from one text. The certificates then hold nothing secret.</summary>
    /// <exception cref="CryptographicException">It is no such authority.</exception>
    public static NodeAuthority Parse(string pem)
    {
        var all = new NodeAuthority(pem, null).Roots();
        if (!all.Any(certificate => certificate.Subject == certificate.Issuer))
            throw new CryptographicException("it lacks the certificate of the root");
        string certificates = all.ExportCertificatePems() + "\n";
        if (!pem.Contains("PRIVATE KEY-----", StringComparison.Ordinal)) return new(certificates, null);
        if (pem.Contains("ENCRYPTED", StringComparison.Ordinal))
            throw new CryptographicException("its key has a passphrase, which `openssl pkey -in KEY` removes");
        using var issuer = X509Certificate2.CreateFromPem(pem, pem);
        if (issuer.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault() is not { CertificateAuthority: true })
            throw new CryptographicException("its first certificate is not that of an authority");
        using var key = (AsymmetricAlgorithm?)issuer.GetECDsaPrivateKey() ?? issuer.GetRSAPrivateKey();
        return new(certificates, (key ?? throw new CryptographicException("its key is neither ECDSA nor RSA")).ExportPkcs8PrivateKeyPem());
    }

    /// <exception cref="CryptographicException">There is none, or one is damaged.</exception>
    public X509Certificate2Collection Roots()
    {
        var all = new X509Certificate2Collection();
        all.ImportFromPem(certificates);
        return all.Count > 0 ? all : throw new CryptographicException("it holds no certificate in PEM format");
    }

    /// <summary>A node's certificate, those of the authority that are no roots, and a new key.</summary>
    /// <param name="hosts">Names and IP addresses.</param>
    /// <exception cref="CryptographicException">The authority has expired, or the key is not its own.</exception>
    public string Issue(string node, IEnumerable<string> hosts, DateTimeOffset now)
    {
        using var issuer = X509Certificate2.CreateFromPem(certificates, key);
        var end = issuer.NotAfter < now + NodeLifetime ? issuer.NotAfter : now + NodeLifetime;
        if (end <= now) throw new CryptographicException($"the authority has expired at {issuer.NotAfter.ToUniversalTime():u}");
        using var own = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = RequestOf(node, hosts, own);
        bool hasKeyId = issuer.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Any();
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(issuer, hasKeyId, !hasKeyId));
        using var ecdsa = issuer.GetECDsaPrivateKey();
        using var rsa = issuer.GetRSAPrivateKey();
        var signer = ecdsa is not null
            ? X509SignatureGenerator.CreateForECDsa(ecdsa)
            : X509SignatureGenerator.CreateForRSA(rsa!, RSASignaturePadding.Pkcs1);
        using var issued = request.Create(issuer.SubjectName, signer, now - Backdating, end, RandomNumberGenerator.GetBytes(16));
        var chain = Roots().Where(certificate => certificate.Subject != certificate.Issuer).Prepend(issued);
        return string.Join('\n', [.. chain.Select(certificate => certificate.ExportCertificatePem()), own.ExportPkcs8PrivateKeyPem(), ""]);
    }

    private static CertificateRequest RequestOf(string node, IEnumerable<string> hosts, ECDsa key)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts.Prepend(SharedName).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (IPAddress.TryParse(host, out var address)) names.AddIpAddress(address);
            else names.AddDnsName(host);
        }

        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(node.Length <= 64 ? node : node[..64]);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([ServerUse, ClientUse], critical: false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }
}
