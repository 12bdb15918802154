using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Cluster.Actors.Remoting;

/// <summary>The certificate of a dialled node is not valid. The message names the cause and the remedy.</summary>
internal sealed class CertificateRefusedException(SslPolicyErrors errors, X509Chain? chain, string name)
    : AuthenticationException("its certificate is refused: " + CauseOf(errors, chain?.ChainStatus ?? [], name))
{
    private static string CauseOf(SslPolicyErrors errors, X509ChainStatus[] statuses, string name)
    {
        var flags = statuses.Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
        if (flags.HasFlag(X509ChainStatusFlags.NotTimeValid))
            return "it has expired or is not valid yet; renew it there, or set the clock here";
        if ((flags & (X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain)) != 0)
            return "its authority is not known here. Give all new nodes the same secrets folder. For certificates of your own, "
                + "name their authority in cluster.tls.authority. "
                + "A node that has missed `cluster rotate authority` needs an empty folder and a new token";
        return errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
            ? $"it lacks the first DNS name of this node's certificate, {name}; put one shared name first in all certificates"
            : $"{errors}, {flags}";
    }
}
