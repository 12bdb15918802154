using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Actors.Remoting;

namespace Cluster.Server.Resources;

/// <summary>Tries certificates before a node depends on them: by a TLS handshake, and by the rules of strict clients (M63).</summary>
internal static class CertificateTrial
{
    /// <summary>Those of OpenSSL's security level 2.</summary>
    private const int RsaBitsMin = 2048, CurveBitsMin = 224;

    /// <summary>Both ends then run on the calling thread, which needs no thread pool.</summary>
    private static readonly PipeOptions Inline = new(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, useSynchronizationContext: false);

    /// <summary>By the identifier of the signature's algorithm.</summary>
    private static readonly Dictionary<string, string> WeakDigests = new()
    {
        ["1.2.840.113549.1.1.4"] = "MD5", ["1.2.840.113549.1.1.5"] = "SHA-1", ["1.2.840.10045.4.1"] = "SHA-1",
        ["1.2.840.10040.4.3"] = "SHA-1",
    };

    /// <summary>Why this machine cannot serve TLS with that certificate, or null. Trust and validity are not judged. Blocks.</summary>
    public static string? WhyNoHandshake(SslStreamCertificateContext chain)
    {
        var (toServer, toClient) = (new Pipe(Inline), new Pipe(Inline));
        var policy = RemotingTls.PolicyOf([])!;
        policy.DisableCertificateDownloads = true;
        var asClient = new SslClientAuthenticationOptions
        {
            TargetHost = NodeAuthority.SharedName,
            AllowTlsResume = false,
            CertificateChainPolicy = policy,
            RemoteCertificateValidationCallback = (_, shown, _, _) => chain.TargetCertificate.Equals(shown),
        };
        var asServer = new SslServerAuthenticationOptions { ServerCertificateContext = chain, AllowTlsResume = false };
        using var server = new SslStream(new PipeEnd(toServer.Reader, toClient.Writer));
        using var client = new SslStream(new PipeEnd(toClient.Reader, toServer.Writer));
        var serving = FailureOfAsync(() => server.AuthenticateAsServerAsync(asServer), toClient.Writer);
        var dialling = FailureOfAsync(() => client.AuthenticateAsClientAsync(asClient), toServer.Writer);
        Task.WaitAll(serving, dialling);
        if ((serving.Result ?? dialling.Result) is not { } failure) return null;
        return $"a TLS handshake fails: {WeaknessOf([chain.TargetCertificate, .. chain.IntermediateCertificates]) ?? failure}";
    }

    /// <summary>
    /// What OpenSSL's security level 2 or its strict mode refuses, as Python 3.13 uses them, or null. Clients trust the whole file of an
    /// authority. Their chain therefore ends at its first certificate, and the extensions of the others do not count.
    /// </summary>
    /// <param name="authority">The issuing certificate comes first.</param>
    public static string? WhyNotStrict(X509Certificate2[] authority)
    {
        if (WeaknessOf(authority) is { } weakness) return weakness;
        var extensions = authority[0].Extensions;
        if (!extensions.OfType<X509KeyUsageExtension>().Any())
            return "it names no key usage (with openssl, add -addext keyUsage=critical,keyCertSign)";
        if (extensions.OfType<X509BasicConstraintsExtension>().Any(constraints => !constraints.Critical))
            return "its basic constraints are not marked critical (with openssl, add -addext basicConstraints=critical,CA:TRUE)";
        if (!extensions.OfType<X509SubjectKeyIdentifierExtension>().Any())
            return "it has no subject key identifier (with openssl, add -addext subjectKeyIdentifier=hash)";
        if (extensions.Any(one => one is X509SubjectKeyIdentifierExtension or X509AuthorityKeyIdentifierExtension && one.Critical))
            return "a key identifier is marked critical";
        return authority[0].Subject.Length == 0 ? "its subject is empty" : null;
    }

    /// <summary>The same for a node's certificate, which comes first in its chain. The rules spare one that has signed itself.</summary>
    public static string? WhyChainIsNotStrict(X509Certificate2[] chain)
    {
        if (WeaknessOf(chain) is { } weakness) return weakness;
        foreach (var issued in chain.Where(certificate => certificate.Subject != certificate.Issuer))
        {
            if (!issued.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().Any())
                return $"{issued.Subject} has no authority key identifier (with openssl, add authorityKeyIdentifier=keyid)";
        }

        foreach (var authority in chain.Skip(1))
            if (WhyNotStrict([authority]) is { } flaw) return $"its authority {authority.Subject} is flawed: {flaw}";
        return null;
    }

    private static string? WeaknessOf(X509Certificate2[] chain) => chain.Select(WeaknessOf).FirstOrDefault(found => found is not null);

    /// <summary>Nobody checks the signature of a root.</summary>
    private static string? WeaknessOf(X509Certificate2 certificate)
    {
        if (certificate.Subject != certificate.Issuer && WeakDigests.TryGetValue(certificate.SignatureAlgorithm.Value!, out string? digest))
            return $"{certificate.Subject} is signed with {digest}, and needs SHA-256 or better";
        using var rsa = certificate.GetRSAPublicKey();
        if (rsa?.KeySize < RsaBitsMin) return $"{certificate.Subject} has an RSA key of {rsa.KeySize} bits, and needs {RsaBitsMin}";
        using var curve = certificate.GetECDsaPublicKey();
        return curve?.KeySize < CurveBitsMin ? $"{certificate.Subject} has a key of {curve.KeySize} bits, and needs {CurveBitsMin}" : null;
    }

    /// <param name="output">It is closed after a failure, which ends the wait of the other side.</param>
    private static async Task<string?> FailureOfAsync(Func<Task> handshake, PipeWriter output)
    {
        try
        {
            await handshake().ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or CryptographicException or NotSupportedException)
        {
            await output.CompleteAsync().ConfigureAwait(false);
            return e.GetBaseException().Message;
        }
    }

    /// <summary>One end of a connection in memory.</summary>
    private sealed class PipeEnd(PipeReader input, PipeWriter output) : Stream
    {
        private readonly Stream _input = input.AsStream();

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _input.ReadAsync(buffer, cancellationToken);

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            await output.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Flush()
        {
            // Each write has reached the other end.
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
