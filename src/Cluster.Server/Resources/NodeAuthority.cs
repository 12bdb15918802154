using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Actors.Remoting;

namespace Cluster.Server.Resources;

/// <summary>The certificate authority of a cluster's nodes. All texts are PEM.</summary>
/// <param name="certificates">The issuing one, and then those up to its root. During a rotation, another authority's follow.</param>
/// <param name="key">That of the first certificate. During a rotation the other authority's is there too, in any order.</param>
internal sealed class NodeAuthority(string certificates, string? key)
{
    /// <summary>The first name of each node's certificate, by which nodes know each other. No public authority may issue it.</summary>
    public const string SharedName = "cluster.internal";

    public const int PinBytes = 16;

    public static readonly TimeSpan NodeLifetime = TimeSpan.FromDays(90);

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(30 * 365);

    /// <summary>A clock that shows less is wrong.</summary>
    private static readonly DateTimeOffset Earliest = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Other machines' clocks may be behind.</summary>
    private static readonly TimeSpan Backdating = TimeSpan.FromDays(1);

    private static readonly Oid ServerUse = new("1.3.6.1.5.5.7.3.1"), ClientUse = new("1.3.6.1.5.5.7.3.2");

    public string Certificates => certificates;

    /// <summary>Null if this node cannot issue certificates.</summary>
    public string? Key => key;

    /// <summary>Stands for exactly these certificates, however their file is written.</summary>
    /// <exception cref="CryptographicException">They cannot be read.</exception>
    public byte[] Pin => SHA256.HashData([.. Roots().SelectMany(certificate => certificate.RawData)])[..PinBytes];

    /// <summary>The SHA-256 of each certificate, in their order.</summary>
    public string[] Fingerprints => [.. Roots().Select(FingerprintOf)];

    /// <summary>It is valid today also if the clock is years off.</summary>
    public static NodeAuthority Create(DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string subject = $"CN=Cluster authority {RandomNumberGenerator.GetHexString(8)}";
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, (now > Earliest ? now : Earliest) + Lifetime);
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
        using var issuer = new NodeAuthority(certificates, pem).Issuer();
        if (issuer.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault() is not { CertificateAuthority: true })
            throw new CryptographicException("its first certificate is not that of an authority");
        using var key = (AsymmetricAlgorithm?)issuer.GetECDsaPrivateKey() ?? issuer.GetRSAPrivateKey();
        return new(certificates, (key ?? throw new CryptographicException("its key is neither ECDSA nor RSA")).ExportPkcs8PrivateKeyPem());
    }

    /// <inheritdoc cref="CertificateTrial.WhyNoHandshake"/>
    /// <param name="issued">What <see cref="Issue"/> has returned.</param>
    public static string? WhyNoHandshakeWith(string issued)
    {
        using var own = NodeCertificate.ForTls(X509Certificate2.CreateFromPem(issued, issued));
        var all = new NodeAuthority(issued, key: null).Roots();
        return CertificateTrial.WhyNoHandshake(SslStreamCertificateContext.Create(own, all, offline: true));
    }

    /// <exception cref="CryptographicException">There is none, or one is damaged.</exception>
    public X509Certificate2Collection Roots()
    {
        var all = new X509Certificate2Collection();
        all.ImportFromPem(certificates);
        return all.Count > 0 ? all : throw new CryptographicException("it holds no certificate in PEM format");
    }

    /// <summary>The same, with the other's certificates and keys after its own.</summary>
    public NodeAuthority Beside(NodeAuthority other) => new(
        TextOf(Roots().Concat(other.Roots()).DistinctBy(FingerprintOf)), string.Concat(Keys().Union(other.Keys())));

    public bool SharesKeyWith(NodeAuthority other) => Keys().Intersect(other.Keys()).Any();

    /// <summary>The authority within this one that has those certificates, with only its own key. Null if one is missing.</summary>
    /// <exception cref="CryptographicException">Its key is missing.</exception>
    public NodeAuthority? Part(string[] fingerprints)
    {
        var known = Roots().DistinctBy(FingerprintOf).ToDictionary(FingerprintOf);
        return fingerprints.All(known.ContainsKey) ? Parse(TextOf(fingerprints.Select(wanted => known[wanted])) + key) : null;
    }

    /// <summary>The first authority within this one that has its key and is none of those, up to its root. Null if there is none.</summary>
    public NodeAuthority? Besides(string[] fingerprints)
    {
        // Two authorities may share a root, or have roots of one name.
        List<X509Certificate2> rest = [.. Roots().OrderBy(IsExcluded)];
        List<X509Certificate2> chain = [];
        var next = rest.Find(certificate => !IsExcluded(certificate) && HasKeyOf(certificate));
        while (next is not null)
        {
            var last = next;
            chain.Add(last);
            rest.Remove(last);
            next = last.Subject == last.Issuer ? null : rest.Find(certificate => certificate.Subject == last.Issuer);
        }

        return chain is [] ? null : Parse(TextOf(chain) + key);

        bool IsExcluded(X509Certificate2 certificate) => fingerprints.Contains(FingerprintOf(certificate));
    }

    /// <summary>It has all certificates of the other, and each key that the other has for one of them.</summary>
    public bool Includes(NodeAuthority other) =>
        !other.Fingerprints.Except(Fingerprints).Any() && other.Roots().Where(other.HasKeyOf).All(HasKeyOf);

    /// <summary>Why Python and other strict clients refuse its certificates, or null.</summary>
    public string? WhyNotStrict() => CertificateTrial.WhyNotStrict([.. Roots()]);

    /// <summary>For an authority that a cluster is about to choose. One that it has already needs only <see cref="Try"/>.</summary>
    /// <exception cref="CryptographicException">Some clients would refuse its certificates.</exception>
    public void TryStrictly(IEnumerable<string> hosts, DateTimeOffset now)
    {
        if (WhyNotStrict() is { } flaw) throw new CryptographicException($"Python and other strict clients would refuse it: {flaw}");
        Try(hosts, now);
    }

    /// <summary>Issues a certificate for trial, shakes hands with it, and checks it as clients will.</summary>
    /// <exception cref="CryptographicException">They would refuse it.</exception>
    public void Try(IEnumerable<string> hosts, DateTimeOffset now)
    {
        string[] names = [.. hosts.Prepend(SharedName).Distinct(StringComparer.OrdinalIgnoreCase)];
        string trial = Issue("trial", names, now, alsoAt: now);
        if (WhyNoHandshakeWith(trial) is { } failure) throw new CryptographicException(failure);
        var issued = new NodeAuthority(trial, key: null).Roots();
        using var chain = new X509Chain { ChainPolicy = RemotingTls.PolicyOf(Roots())! };
        chain.ChainPolicy.ExtraStore.AddRange(issued);
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.ApplicationPolicy.Add(ServerUse);
        chain.ChainPolicy.VerificationTime = now.LocalDateTime;
        if (chain.Build(issued[0])) return;
        string causes = string.Join(", ", chain.ChainStatus.Select(status => status.StatusInformation.Trim()).Distinct());
        throw new CryptographicException($"clients would refuse the certificates of this authority ({causes}). "
            + $"It must be valid now, and permit the names {string.Join(", ", names)}");
    }

    /// <summary>A node's certificate, those of the authority that are no roots, and a new key.</summary>
    /// <param name="hosts">Names and IP addresses.</param>
    /// <param name="alsoAt">Another reading of the clock, from which the certificate also lasts its whole lifetime.</param>
    /// <exception cref="CryptographicException">The authority has expired, or the key is not its own.</exception>
    public string Issue(string node, IEnumerable<string> hosts, DateTimeOffset now, DateTimeOffset alsoAt)
    {
        using var issuer = Issuer();
        var (earlier, later) = alsoAt < now ? (alsoAt, now) : (now, alsoAt);
        var end = issuer.NotAfter < later + NodeLifetime ? issuer.NotAfter : later + NodeLifetime;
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
        using var issued = request.Create(issuer.SubjectName, signer, earlier - Backdating, end, RandomNumberGenerator.GetBytes(16));
        var chain = Roots().Where(certificate => certificate.Subject != certificate.Issuer).Prepend(issued);
        return string.Join('\n', [.. chain.Select(certificate => certificate.ExportCertificatePem()), own.ExportPkcs8PrivateKeyPem(), ""]);
    }

    private static string FingerprintOf(X509Certificate2 certificate) => certificate.GetCertHashString(HashAlgorithmName.SHA256);

    private static string TextOf(IEnumerable<X509Certificate2> all) => string.Concat(all.Select(one => one.ExportCertificatePem() + "\n"));

    private IEnumerable<string> Keys()
    {
        for (string rest = key ?? ""; PemEncoding.TryFind(rest, out var found); rest = rest[found.Location.End..])
            if (rest[found.Label].EndsWith("PRIVATE KEY", StringComparison.Ordinal)) yield return rest[found.Location] + "\n";
    }

    /// <summary>The first certificate with its key.</summary>
    private X509Certificate2 Issuer() =>
        WithKey(Roots()[0]) ?? throw new CryptographicException("it lacks the key of its first certificate");

    private bool HasKeyOf(X509Certificate2 certificate)
    {
        using var pair = WithKey(certificate);
        return pair is not null;
    }

    private X509Certificate2? WithKey(X509Certificate2 certificate)
    {
        foreach (string one in Keys())
        {
            try
            {
                return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), one);
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                // That is the key of another certificate.
            }
        }

        return null;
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
