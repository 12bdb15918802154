using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.Scenarios.Harness;

internal static class Trust
{
    /// <summary>TLS options that accept only certificates from the authorities in that PEM file.</summary>
    public static SslClientAuthenticationOptions Of(string authorityFile, string? host = null)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(authorityFile);
        return new SslClientAuthenticationOptions { TargetHost = host, CertificateChainPolicy = policy };
    }
}
