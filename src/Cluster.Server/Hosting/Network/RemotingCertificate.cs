using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Cluster.Actors.Remoting;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting.Network;

/// <summary>
/// Chooses the certificate of remoting: the one that Akka's section <c>ssl</c> names, or else that of <c>cluster.tls</c>.
/// </summary>
internal sealed class RemotingCertificate : IDisposable
{
    private const string Section = "akka.remote.dot-netty.tcp.ssl";

    private readonly NodeCertificate? _owned;

    /// <exception cref="SettingsException">There is no certificate, or it cannot be used.</exception>
    public RemotingCertificate(Config config, NodeCertificate? ofNode, ILogger log)
    {
        var ssl = config.GetConfig(Section) ?? Config.Empty;
        bool verifies = !ssl.GetBoolean("suppress-validation");
        Func<SslStreamCertificateContext> current;
        Func<bool> isRefused;
        X509Certificate2Collection? roots;
        try
        {
            roots = RootsIn(ssl.GetString("trusted-roots-path"));
            if (ssl.GetBoolean("certificate.use-thumbprint-over-file"))
            {
                var stored = FromStore(ssl.GetConfig("certificate"));
                current = () => stored;
                var validity = ChainValidity.Of(stored);
                isRefused = () => verifies && !validity.Includes(DateTime.UtcNow);
            }
            else
            {
                if (ssl.GetString("certificate.path") is { Length: > 0 } path)
                {
                    var files = new TlsFiles(Path.GetFullPath(path), "", ssl.GetString("certificate.password") ?? "", verifies);
                    _owned = new NodeCertificate(files, log, mustStart: true);
                }

                var file = _owned ?? ofNode
                    ?? throw new SettingsException("akka.remote.dot-netty.tcp.enable-ssl = on needs cluster.tls.certificate");
                verifies = file.Verify;
                _ = file.ShowToPeers(roots);
                current = () => file.Chain;
                isRefused = () => file.IsRefused;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new SettingsException($"{Section}: {e.Message}", e);
        }

        Tls = new RemotingTls(current)
        {
            Verifies = verifies, IsMutual = ssl.GetBoolean("require-mutual-authentication"), Roots = roots, IsRefused = isRefused,
        };
    }

    public RemotingTls Tls { get; }

    /// <summary>That of a certificate which only remoting uses.</summary>
    public string? Problem => _owned?.Problem;

    public void Dispose() => _owned?.Dispose();

    private static X509Certificate2Collection? RootsIn(string? file)
    {
        if (string.IsNullOrEmpty(file)) return null;
        var roots = new X509Certificate2Collection();
        roots.ImportFromPemFile(file);
        return roots.Count > 0 ? roots : throw new SettingsException($"{Section}.trusted-roots-path: {file} holds no certificate");
    }

    private static SslStreamCertificateContext FromStore(Config certificate)
    {
        string thumbprint = certificate.GetString("thumbprint") ?? "";
        var location = certificate.GetString("store-location") == "local-machine" ? StoreLocation.LocalMachine : StoreLocation.CurrentUser;
        string name = certificate.GetString("store-name") is { Length: > 0 } given ? given : "My";
        using var store = new X509Store(name, location, OpenFlags.ReadOnly | OpenFlags.OpenExistingOnly);
        var found = store.Certificates.Find(X509FindType.FindByThumbprint, thumbprint, validOnly: false)
            .FirstOrDefault(c => c.HasPrivateKey)
            ?? throw new SettingsException($"{Section}.certificate: the store {name} has no private key for the thumbprint '{thumbprint}'");
        return SslStreamCertificateContext.Create(found, null, offline: true);
    }
}
