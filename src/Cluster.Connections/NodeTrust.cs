using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace ClusterConnections;

/// <summary>
/// The certificates that one client accepts from nodes. It reads the authority's file for each handshake, and so follows a rotation.
/// Nothing else in the process trusts that file. Thread-safe.
/// </summary>
internal sealed class NodeTrust
{
    /// <summary>Every certificate of `cluster start` has it, so a client may reach its node by any address.</summary>
    public const string ClusterName = "cluster.internal";

    /// <summary>The HResult of a refusal, CERT_E_UNTRUSTEDROOT. A handshake that has only broken off has another.</summary>
    public const int RefusedResult = unchecked((int)0x800B0109);

    private static readonly Oid ServerAuthentication = new("1.3.6.1.5.5.7.3.1");

    private readonly Lock _loading = new();
    private readonly string? _file;
    private volatile X509Certificate2Collection _roots = [];
    private string _text = "";

    /// <param name="file">In PEM form. Null trusts the system's authorities.</param>
    /// <exception cref="IOException">It cannot be read.</exception>
    public NodeTrust(string? file)
    {
        if (file is null) return;
        _file = Path.GetFullPath(file);
        Load();
    }

    /// <summary>The file has no certificate.</summary>
    public bool IsEmpty => _file is not null && _roots.Count == 0;

    /// <summary>A name that a certificate may have in place of its host's.</summary>
    public string? Alias { get; init; }

    /// <summary>The host's name does not count.</summary>
    public bool NeedsAlias { get; init; }

    /// <summary>Ends the message about a certificate of another authority.</summary>
    public string AuthorityAdvice { get; init; } = "";

    /// <summary>Ends the message about a certificate for another name.</summary>
    public string NameAdvice { get; init; } = "";

    /// <summary>Equal for two that accept the same certificates, and refuse others in the same words.</summary>
    public object Key => (_file, _text, Alias, NeedsAlias, AuthorityAdvice, NameAdvice);

    public SslClientAuthenticationOptions OptionsFor(string? host) => new()
    {
        TargetHost = host,
        // The handshake's own chain only collects what the node has sent. Its roots could not change with the file.
        CertificateChainPolicy = _file is null ? null : NewPolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            ProblemOf((X509Certificate2?)certificate, chain, errors) is { } problem
                ? throw new AuthenticationException(problem) { HResult = RefusedResult }
                : true,
    };

    private static X509ChainPolicy NewPolicy() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        ApplicationPolicy = { ServerAuthentication },
    };

    private string? ProblemOf(X509Certificate2? certificate, X509Chain? sent, SslPolicyErrors errors)
    {
        bool hasHostName = !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch);
        bool isOfSystem = (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None;
        if (certificate is null || !(_file is null ? isOfSystem : IsOfAuthority(certificate, sent)))
            return $"its certificate has expired or is not trusted{AuthorityAdvice}";
        bool isNamed = (hasHostName && !NeedsAlias) || (Alias is not null && certificate.MatchesHostname(Alias));
        return isNamed ? null : $"its certificate is for another name{NameAdvice}";
    }

    private bool IsOfAuthority(X509Certificate2 certificate, X509Chain? sent)
    {
        try
        {
            Load();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            // The file is being replaced. Its last content holds until the next handshake.
        }

        // Of two authorities with one name, OpenSSL may try only the first.
        var roots = _roots;
        return LeadsTo(roots) || roots.Any(root => LeadsTo([root]));

        bool LeadsTo(X509Certificate2Collection trusted)
        {
            using var chain = new X509Chain { ChainPolicy = NewPolicy() };
            chain.ChainPolicy.CustomTrustStore.AddRange(trusted);
            if (sent is not null) chain.ChainPolicy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
            return chain.Build(certificate);
        }
    }

    private void Load()
    {
        lock (_loading)
        {
            string text = File.ReadAllText(_file!);
            if (text == _text) return;
            X509Certificate2Collection roots = [];
            roots.ImportFromPem(text);
            if (roots.Count == 0) return;
            _roots = roots;
            _text = text;
        }
    }
}
