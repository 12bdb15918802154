using System.Security.Cryptography;
using Cluster.Server.Http;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using static Cluster.Server.Http.Serving.RequestRefusedException;

namespace Cluster.Server.Control.Keys;

/// <summary>
/// The two files of the authority. The key's file has the key of the first certificate at every moment, so the node can issue its own
/// after any crash.
/// </summary>
/// <param name="issuer">Null if the node does not issue its certificate.</param>
internal sealed class AuthorityKeys(LoadedSettings loaded, PeerClient peers, CertificateIssuer? issuer, NodeCertificate? certificate)
    : KeyFiles
{
    private const string AkkaSection = "akka.remote.dot-netty.tcp.ssl.";
    private const char Separator = ' ';

    public override string? Obstacle =>
        issuer is null ? "it does not issue its own certificate"
        : !IsWithin(loaded.Settings.DataDir, Files.Certificates) || !IsWithin(loaded.Settings.DataDir, Files.Key)
            || Files.Key == Files.Certificates ? "its authority is not in two files of its data folder"
        : loaded.IsGiven(AkkaSection + "trusted-roots-path") || loaded.IsGiven(AkkaSection + "certificate")
            ? "its remoting has certificates of its own"
        : null;

    private AuthorityFiles Files => loaded.Settings.Authority!;

    public override Task<NewKey> CreateAsync(RotationRequest request, CancellationToken cancellation)
    {
        try
        {
            var now = DateTimeOffset.UtcNow;
            var next = request.Authority is { } pem ? NodeAuthority.Parse(pem) : NodeAuthority.Create(now);
            Try(next);
            return Task.FromResult(new NewKey(string.Join(Separator, next.Fingerprints), next.Certificates + next.Key));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw Invalid($"the new authority is refused: {e.Message}");
        }
    }

    public override string? Find(string id) =>
        CertificateIssuer.Read(Files).Part(id.Split(Separator)) is { } found ? found.Certificates + found.Key : null;

    public override string[] NamesBeside(NewKey key) => [.. CertificateIssuer.Read(Files).Fingerprints.Except(key.Id.Split(Separator))];

    public override void Take(RotationStage stage, NewKey key)
    {
        var (held, next) = (CertificateIssuer.Read(Files), NodeAuthority.Parse(key.Text));
        // Each node has other names, which the authority may not permit.
        if (stage == RotationStage.Accept) Try(next);
        var both = held.Beside(next);
        var wanted = stage switch
        {
            RotationStage.Accept => both,
            RotationStage.Use => next.Beside(held),
            _ => next,
        };
        if (stage != RotationStage.End) Write(Files.Key, both.Key!);
        Write(Files.Certificates, wanted.Certificates);
        if (stage == RotationStage.End) Write(Files.Key, next.Key!);

        peers.Tls!.Trust(wanted.Roots());
        if (stage >= RotationStage.Use && (issuer!.RenewNow() ?? certificate!.Reload()) is { } problem) throw new IOException(problem);
        _ = certificate!.ShowToPeers(wanted.Roots());
    }

    private void Try(NodeAuthority authority) => authority.Try(CertificateIssuer.HostsOf(loaded.Settings), DateTimeOffset.UtcNow);
}
