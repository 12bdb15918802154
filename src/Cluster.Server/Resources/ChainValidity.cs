using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.Server.Resources;

/// <summary>The time in which every certificate of a chain is valid, in UTC.</summary>
/// <param name="EndingAuthority">The subject of the authority that expires first; null if none expires before the node's own.</param>
internal sealed record ChainValidity(DateTime NotBefore, DateTime NotAfter, string? EndingAuthority)
{
    /// <summary>Without a path to a root only the issuer counts. A peer may not need the later certificates of the file.</summary>
    public static ChainValidity Of(SslStreamCertificateContext chain) =>
        Of([chain.TargetCertificate, .. chain.IntermediateCertificates.Take(1)]);

    /// <param name="chain">The node's own certificate comes first.</param>
    public static ChainValidity Of(X509Certificate2[] chain)
    {
        var ending = chain.MinBy(certificate => certificate.NotAfter.ToUniversalTime())!;
        return new ChainValidity(
            chain.Max(certificate => certificate.NotBefore.ToUniversalTime()), ending.NotAfter.ToUniversalTime(),
            ReferenceEquals(ending, chain[0]) ? null : ending.Subject);
    }

    public bool Includes(DateTime now) => now >= NotBefore && now < NotAfter;
}
