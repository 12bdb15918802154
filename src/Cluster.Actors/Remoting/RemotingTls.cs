using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Cluster.Platform.Threading;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Remoting;

/// <summary>
/// TLS between nodes. A peer's certificate is valid if its chain ends at a trusted root and it has the DNS name of this node's own.
/// </summary>
/// <param name="certificate">Asked for each connection, so a renewal needs no restart.</param>
internal sealed class RemotingTls(Func<SslStreamCertificateContext> certificate) : Setup
{
    /// <summary>Strangers that stall in their handshakes can hold only half of the threads.</summary>
    private static readonly WorkerPool Handshakes = new("tls-handshake", 2 * SocketTransport.GreetingsMax);

    private volatile X509Certificate2Collection? _roots;

    /// <summary>False: any certificate is accepted.</summary>
    public bool Verifies { get; init; } = true;

    /// <summary>The dialling node has to show a certificate too.</summary>
    public bool IsMutual { get; init; }

    /// <summary>Null: the roots of the machine.</summary>
    public X509Certificate2Collection? Roots { get => _roots; init => _roots = value; }

    /// <summary>Whether peers will refuse this node's certificate on a new connection. It must not block.</summary>
    public Func<bool> IsRefused { get; init; } = static () => false;

    public SslStreamCertificateContext Certificate => certificate();

    /// <summary>Holds for new connections.</summary>
    internal void Trust(X509Certificate2Collection roots) => _roots = roots;

    public Task ConnectAsync(IDisposable socket, SslStream stream, CancellationToken cancellation)
    {
        var own = certificate();
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = NameOf(own),
            ClientCertificateContext = own,
            AllowTlsResume = false, // a resumed session would continue with a certificate that was replaced
            CertificateChainPolicy = Policy(),
            RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                !Verifies || errors == SslPolicyErrors.None ? true : throw new CertificateRefusedException(errors, chain, NameOf(own)),
        };
        return OnWorkerAsync(socket, () => stream.AuthenticateAsClient(options), cancellation);
    }

    internal Task AcceptAsync(IDisposable socket, SslStream stream, CancellationToken cancellation)
    {
        var own = certificate();
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = own,
            ClientCertificateRequired = IsMutual,
            AllowTlsResume = false,
            CertificateChainPolicy = Policy(),
            RemoteCertificateValidationCallback = (_, shown, _, errors) => !IsMutual
                || (shown is X509Certificate2 peer && (!Verifies || (errors == SslPolicyErrors.None && peer.MatchesHostname(NameOf(own))))),
        };
        return IsMutual
            ? OnWorkerAsync(socket, () => stream.AuthenticateAsServer(options), cancellation)
            : stream.AuthenticateAsServerAsync(options, cancellation);
    }

    /// <summary>
    /// Checking a chain may read all roots of the machine. On a dispatcher that would hold up the heartbeats to other nodes.
    /// </summary>
    private static async Task OnWorkerAsync(IDisposable socket, Action handshake, CancellationToken cancellation)
    {
        using var abort = cancellation.Register(socket.Dispose);
        try
        {
            var shaking = Handshakes.RunAsync(handshake, cancellation);
            await AsyncSignal.AfterAsync(shaking).ConfigureAwait(false);
            await shaking.ConfigureAwait(false);
        }
        catch (Exception e) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException("the TLS handshake took too long", e, cancellation);
        }
    }

    /// <summary>The name that the certificates of peers must have.</summary>
    public static string NameOf(SslStreamCertificateContext own) =>
        own.TargetCertificate.GetNameInfo(X509NameType.DnsName, forIssuer: false);

    private X509ChainPolicy? Policy() => PolicyOf(Roots);

    /// <summary>Null stands for the default, which trusts the roots of the machine.</summary>
    public static X509ChainPolicy? PolicyOf(X509Certificate2Collection? roots)
    {
        if (roots is null) return null;
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(roots);
        return policy;
    }
}
