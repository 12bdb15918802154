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

    private IEnumerable<string> Hosts => CertificateIssuer.HostsOf(loaded.Settings);

    public static string[] FingerprintsIn(string id) => id.Split(Separator);

    public override Task<NewKey> CreateAsync(RotationRequest request, CancellationToken cancellation)
    {
        try
        {
            var now = DateTimeOffset.UtcNow;
            var next = request.Authority is { } pem ? NodeAuthority.Parse(pem) : NodeAuthority.Create(now);
            next.TryStrictly(Hosts, now);
            return Task.FromResult(KeyOf(next));
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw Invalid($"the new authority is refused: {e.Message}");
        }
    }

    /// <summary>The authority in the files that is none of those. It is tried, because it may have expired meanwhile.</summary>
    /// <exception cref="Http.Serving.RequestRefusedException">There is none that works.</exception>
    public NewKey FindOld(string[] others)
    {
        try
        {
            var old = CertificateIssuer.Read(Files).Besides(others) ?? throw new CryptographicException("this node no longer has it");
            old.Try(Hosts, DateTimeOffset.UtcNow);
            return KeyOf(old);
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw Invalid($"the nodes cannot go back to the old authority: {e.Message}. `cluster rotate authority` goes on");
        }
    }

    /// <summary>Months may have passed since the first step.</summary>
    /// <exception cref="Http.Serving.RequestRefusedException">It no longer works.</exception>
    public void TryAgain(string id)
    {
        try
        {
            var next = CertificateIssuer.Read(Files).Part(FingerprintsIn(id)) ?? throw new CryptographicException("this node lacks it");
            next.TryStrictly(Hosts, DateTimeOffset.UtcNow);
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw Invalid($"the new authority is refused: {e.Message}. `cluster rotate authority --cancel` ends this rotation");
        }
    }

    public override string? Find(string id) =>
        CertificateIssuer.Read(Files).Part(FingerprintsIn(id)) is { } found ? found.Certificates + found.Key : null;

    public override string[] NamesBeside(NewKey key) => [.. CertificateIssuer.Read(Files).Fingerprints.Except(FingerprintsIn(key.Id))];

    public override void Take(RotationStage stage, NewKey key)
    {
        var (held, next) = (CertificateIssuer.Read(Files), NodeAuthority.Parse(key.Text));
        // Each node has other names, which the authority may not permit.
        if (stage == RotationStage.Accept) next.TryStrictly(Hosts, DateTimeOffset.UtcNow);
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

    private static NewKey KeyOf(NodeAuthority authority) =>
        new(string.Join(Separator, authority.Fingerprints), authority.Certificates + authority.Key);
}
