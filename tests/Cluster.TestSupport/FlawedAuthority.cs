using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.TestSupport;

/// <summary>Issuing authorities as older tools make them, each below a root that names no key usage.</summary>
public static class FlawedAuthority
{
    public const string None = "none", Sha1 = "sha-1", SmallKey = "small-key", NotCritical = "not-critical";
    public const string NoKeyUsage = "no-key-usage", NoKeyId = "no-key-id";

    /// <summary>The issuing certificate, the root and the issuing key, in PEM format.</summary>
    public static string With(string flaw)
    {
        var (from, until) = (DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddYears(1));
        using var rootKey = RSA.Create(2048);
        var ofRoot = new CertificateRequest("CN=Example root", rootKey, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        ofRoot.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var root = ofRoot.CreateSelfSigned(from, until);

        using AsymmetricAlgorithm key = flaw == SmallKey ? RSA.Create(1024) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(new("CN=Example issuer"), new PublicKey(key), HashAlgorithmName.SHA256);
        var extensions = request.CertificateExtensions;
        extensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: flaw != NotCritical));
        if (flaw != NoKeyUsage) extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        if (flaw != NoKeyId) extensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        var signer = flaw == Sha1 ? new Sha1Signer(rootKey) : X509SignatureGenerator.CreateForRSA(rootKey, RSASignaturePadding.Pkcs1);
        using var issuer = request.Create(root.SubjectName, signer, from, until, [1]);
        return $"{issuer.ExportCertificatePem()}\n{root.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    /// <summary>The generators of .NET refuse that digest.</summary>
    private sealed class Sha1Signer(RSA key) : X509SignatureGenerator
    {
        public override byte[] GetSignatureAlgorithmIdentifier(HashAlgorithmName hashAlgorithm) =>
            Convert.FromHexString("300D06092A864886F70D0101050500");

        public override byte[] SignData(byte[] data, HashAlgorithmName hashAlgorithm) =>
            key.SignData(data, HashAlgorithmName.SHA1, RSASignaturePadding.Pkcs1);

        protected override PublicKey BuildPublicKey() => new(key);
    }
}
