using Cluster.Server.Control.Keys;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>Gives the files of each kind of keys the parts of the node that use them.</summary>
internal static class KeyWiring
{
    public static SecretFile WatchSecret(RespServices resp, ILogger log) => new(resp.Settings!.InForce.Settings, () =>
    {
        resp.Access.NoteNewSecrets();
        ClientKill.CloseRevoked(resp, caller: null);
    }, log);

    public static NodeKeys Create(
        RespServices resp, PeerClient peers, StoredKeys stored, SecretFile secret, CertificateIssuer? issuer, NodeCertificate? certificate,
        ILogger log)
    {
        var credentials = new CredentialsFile(resp.Settings!);
        credentials.Load(log);
        var files = new Dictionary<string, KeyFiles>
        {
            [KeyState.Secret] = secret,
            [KeyState.Authority] = new AuthorityKeys(resp.Settings!.InForce, peers, issuer, certificate),
            [KeyState.Credentials] = credentials,
        };
        return new NodeKeys(resp.Node, peers, stored, files, log);
    }
}
