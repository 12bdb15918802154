using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Cluster.Actors.Remoting;

namespace Cluster.Node.Verbs.Administration;

/// <summary>The command line's side of TLS. The node's certificate needs a trusted authority and the expected name.</summary>
internal static class ClientTls
{
    public const string NameVariable = "CLUSTER_TLS_NAME";

    /// <param name="mayBeProxy">The host's own name is accepted even if the nodes have another.</param>
    /// <param name="roots">Null: those of the machine.</param>
    /// <exception cref="NodeRefusedException">The certificate has another name.</exception>
    /// <exception cref="AuthenticationException">The certificate is not trusted.</exception>
    public static async Task<Stream> SecureAsync(
        Stream stream, string host, CancellationToken cancellation, bool mayBeProxy = false, X509Certificate2Collection? roots = null)
    {
        string? given = Environment.GetEnvironmentVariable(NameVariable) is { Length: > 0 } name ? name : null;
        string? otherName = null, distrust = null;
        var secured = new SslStream(stream, leaveInnerStreamOpen: false, (_, certificate, chain, errors) =>
        {
            if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
                distrust = string.Join(", ", (chain?.ChainStatus ?? []).Select(status => status.StatusInformation.Trim()));
            if (errors != SslPolicyErrors.RemoteCertificateNameMismatch || certificate is not X509Certificate2 shown)
                return errors == SslPolicyErrors.None;
            if (given is null && shown.MatchesHostname(NodeAuthority.SharedName, allowWildcards: false)) return true;
            if (given is not null && mayBeProxy && shown.MatchesHostname(given)) return true;
            otherName = shown.GetNameInfo(X509NameType.DnsName, forIssuer: false);
            return false;
        });
        try
        {
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = mayBeProxy ? host : given ?? host, CertificateChainPolicy = RemotingTls.PolicyOf(roots),
            };
            await secured.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            return secured;
        }
        catch (Exception e)
        {
            await secured.DisposeAsync().ConfigureAwait(false);
            if (e is not AuthenticationException || (otherName ?? distrust) is null) throw;
            if (distrust is not null)
                throw new AuthenticationException(
                    $"the certificate of {host} is not trusted: {distrust}. "
                    + $"For a private authority, set {NamedCluster.AuthorityVariable} to its certificate");
            throw new NodeRefusedException(
                $"the certificate of {host} is for '{otherName}', not for '{given ?? host}'; nothing was sent. "
                + $"Set the environment variable {NameVariable} to the name in your nodes' certificates");
        }
    }
}
