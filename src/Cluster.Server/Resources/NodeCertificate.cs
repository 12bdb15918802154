using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cluster.Actors.Remoting;
using Cluster.Platform.Threading;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Resources;

/// <summary>
/// The node's TLS certificate, reloaded when its files change. One that is unreadable, has expired or fails a handshake is logged,
/// and the previous one stays in use. Thread-safe.
/// </summary>
internal sealed class NodeCertificate : IDisposable
{
    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(14);
    private static readonly TimeSpan RepeatEvery = TimeSpan.FromHours(12);

    /// <summary>A timer set for the moment of expiry would miss a suspend or a step of the wall clock.</summary>
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    /// <summary>A trusted authority may be added or renewed while the node runs.</summary>
    private const int ChecksPerJudgement = 10;

    private readonly TlsFiles _files;
    private readonly ILogger _log;
    private readonly WatchedFile _watch;
    private readonly Timer _expiry;
    private readonly TimeProvider _time;
    private readonly Lock _logging = new();
    private readonly Lock _reloading = new();
    private volatile SslStreamCertificateContext _chain;
    private volatile ChainValidity _validity;
    private readonly Lock _judging = new();
    private X509Certificate2Collection? _roots;
    private volatile bool _isUntrusted;
    private volatile string? _handshakeFailure;
    private volatile string? _flaw;
    private (DateTime NotAfter, bool HasExpired) _reported;
    private long _reportedAt;
    private int _checks;
    private volatile Task _judgingAgain = Task.CompletedTask;

    /// <param name="mustStart">The node starts also with a certificate that has expired or fails a handshake, and logs that.</param>
    /// <exception cref="SettingsException">It cannot be used.</exception>
    public NodeCertificate(TlsFiles files, ILogger log, TimeProvider? time = null, bool mustStart = false)
    {
        _time = time ?? TimeProvider.System;
        _files = files;
        _log = log;
        _chain = mustStart ? Load(files) : LoadTried(files);
        if (mustStart) _handshakeFailure = CertificateTrial.WhyNoHandshake(_chain);
        if (_handshakeFailure is { } failure)
            log.LogError("nobody can connect with the certificate {File}: {Cause}", files.Certificate, failure);
        _validity = ChainValidity.Of(_chain);
        _flaw = CertificateTrial.WhyChainIsNotStrict(CertificatesOf(_chain));

        // The two files are not replaced atomically. A mismatched pair is retried when the other file changes.
        _watch = files.Key.Length > 0 ? new WatchedFile(Reload, files.Certificate, files.Key) : new WatchedFile(Reload, files.Certificate);
        _expiry = new Timer(_ => Check(), null, TimeSpan.Zero, CheckEvery);
    }

    public X509Certificate2 Current => _chain.TargetCertificate;

    /// <summary>The certificate with the intermediate ones of its file.</summary>
    public SslStreamCertificateContext Chain => _chain;

    /// <inheritdoc cref="WatchedFile.Problem"/>
    public string? Problem => _watch.Problem;

    /// <summary>Why no handshake succeeds with the certificate that the node has started with, or null.</summary>
    public string? HandshakeFailure => _handshakeFailure;

    /// <summary>Why strict clients refuse it, or null. Its root counts once this node has found that among the trusted ones.</summary>
    public string? Flaw => _flaw;

    /// <summary>Until then new connections to this node fail.</summary>
    public DateTime NotBefore => _validity.NotBefore;

    public bool Verify => _files.Verify;

    /// <summary>When the first certificate of the chain expires. The root counts once it is known.</summary>
    public DateTime NotAfter => _validity.NotAfter;

    /// <summary>This node does not trust its authority, so peers will hardly do so.</summary>
    public bool IsUntrusted => _isUntrusted;

    /// <summary>Peers that verify will refuse it: its time is not valid, or its authority is not trusted.</summary>
    public bool IsRefused => Verify && (_isUntrusted || !_validity.Includes(_time.GetUtcNow().UtcDateTime));

    /// <summary>Checks the certificate as peers will.</summary>
    /// <param name="roots">Null: those of the machine.</param>
    public Task ShowToPeers(X509Certificate2Collection? roots)
    {
        lock (_judging) _roots = roots;
        return WorkerPool.Shared.RunAsync(JudgeAuthority);
    }

    public void Dispose()
    {
        _watch.Dispose();
        _expiry.Dispose();
    }

    /// <summary>Reads the files now. Returns why they are of no use, or null. Blocks.</summary>
    public string? Reload()
    {
        using var onlyOne = _reloading.EnterScope();
        try
        {
            var renewed = LoadTried(_files);
            if (ThumbprintsOf(renewed).SequenceEqual(ThumbprintsOf(_chain))) return null;
            var (nameBefore, name) = (RemotingTls.NameOf(_chain), RemotingTls.NameOf(renewed));
            _chain = renewed; // handshakes in progress still use the previous one
            _validity = ChainValidity.Of(renewed);
            _handshakeFailure = null;
            _flaw = CertificateTrial.WhyChainIsNotStrict(CertificatesOf(renewed));
            _log.LogInformation("the certificate {File} was renewed: valid until {NotAfter:u}", _files.Certificate, NotAfter);
            if (Verify && name != nameBefore)
                _log.LogWarning("the first DNS name of the certificate {File} is now {Name}, not {Before}: new connections between nodes "
                    + "fail unless each certificate has the first name of every other", _files.Certificate, name, nameBefore);
            if (_validity.NotBefore > _time.GetUtcNow().UtcDateTime)
                _log.LogWarning("the certificate {File} is not valid before {NotBefore:u}: until then new connections to this node fail",
                    _files.Certificate, _validity.NotBefore);
            _ = WorkerPool.Shared.RunAsync(JudgeAuthority);
            return null;
        }
        catch (SettingsException e)
        {
            _log.LogError("the previous certificate stays in use, valid until {NotAfter:u}: {Cause}", NotAfter, e.Message);
            return e.Message;
        }
    }

    private void JudgeAuthority() => Judge(isNew: true);

    /// <param name="isNew">The certificate or the roots have changed, so a warning is due even if it is the second.</param>
    private void Judge(bool isNew)
    {
        lock (_judging)
        {
            bool wasUntrusted = _isUntrusted;
            _isUntrusted = Verify && !JudgeChain();
            if (_isUntrusted && (isNew || !wasUntrusted))
                _log.LogWarning("this node does not trust the authority of its certificate {File} ({Issuer}): other nodes and clients "
                    + "with the same trust will refuse new connections. Check the file and cluster.tls.authority",
                    _files.Certificate, Current.Issuer);
            else if (!_isUntrusted && wasUntrusted && !isNew)
                _log.LogInformation("this node now trusts the authority of its certificate {File}", _files.Certificate);
        }
    }

    private void Check()
    {
        LogExpiry();
        bool isAuthorityEnding = Verify && _validity.EndingAuthority is not null && NotAfter - _time.GetUtcNow().UtcDateTime < WarnBefore;
        if (!_isUntrusted && !isAuthorityEnding) return;
        if (_judgingAgain.IsCompleted && Interlocked.Increment(ref _checks) % ChecksPerJudgement == 0)
            _judgingAgain = WorkerPool.Shared.RunAsync(() => Judge(isNew: false));
    }

    private void LogExpiry()
    {
        var (_, notAfter, authority) = _validity;
        var left = notAfter - _time.GetUtcNow().UtcDateTime;
        if (left >= WarnBefore) return;
        lock (_logging)
        {
            var state = (notAfter, left <= TimeSpan.Zero);
            if (state == _reported && _time.GetElapsedTime(_reportedAt) < RepeatEvery) return;
            (_reported, _reportedAt) = (state, _time.GetTimestamp());
        }

        string file = authority is null ? _files.Certificate : $"{_files.Certificate} (its authority {authority})";
        if (left <= TimeSpan.Zero)
            _log.LogError("this node's certificate {File} expired at {NotAfter:u}: other nodes cannot open new connections to it. "
                + "Replace the file; no restart is needed",
                file, notAfter);
        else _log.LogWarning(
            "this node's certificate {File} expires at {NotAfter:u}: replace the file; no restart is needed", file, notAfter);
    }

    /// <summary>Returns true if the chain is trusted. Also takes the validity from the path to the root, as peers will.</summary>
    private bool JudgeChain()
    {
        var certificate = _chain;
        var path = PathIfTrusted(certificate, _time.GetUtcNow().UtcDateTime);
        _flaw = CertificateTrial.WhyChainIsNotStrict(path ?? CertificatesOf(certificate));
        var trusted = path is null ? null : ChainValidity.Of(path);
        // A renewed authority may be trusted beside the one that ends.
        if (trusted?.EndingAuthority is not null && PathIfTrusted(certificate, trusted.NotAfter.AddSeconds(1)) is { } later
            && ChainValidity.Of(later) is var next && next.Includes(trusted.NotAfter))
            trusted = next with { NotBefore = trusted.NotBefore };
        _validity = trusted ?? ChainValidity.Of(certificate);
        return trusted is not null;
    }

    private X509Certificate2[]? PathIfTrusted(SslStreamCertificateContext certificate, DateTime at)
    {
        using var chain = new X509Chain { ChainPolicy = RemotingTls.PolicyOf(_roots) ?? new X509ChainPolicy() };
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        chain.ChainPolicy.VerificationTime = at;
        chain.ChainPolicy.ExtraStore.AddRange(certificate.IntermediateCertificates.ToArray());
        try
        {
            if (!chain.Build(certificate.TargetCertificate)) return null;
            return [.. chain.ChainElements.Select(element => element.Certificate)];
        }
        catch (CryptographicException)
        {
            // A peer's check would fail on it too.
            return null;
        }
    }

    /// <summary>Windows makes TLS connections in another process, which cannot reach a key that was read from a PEM file.</summary>
    internal static X509Certificate2 ForTls(X509Certificate2 pem) =>
        OperatingSystem.IsWindows() ? X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null) : pem;

    private static X509Certificate2[] CertificatesOf(SslStreamCertificateContext chain) =>
        [chain.TargetCertificate, .. chain.IntermediateCertificates];

    private static IEnumerable<string> ThumbprintsOf(SslStreamCertificateContext chain) =>
        CertificatesOf(chain).Select(certificate => certificate.Thumbprint);

    private static SslStreamCertificateContext Load(TlsFiles files)
    {
        try
        {
            var all = IsPem(files.Certificate)
                ? LoadPem(files)
                : X509CertificateLoader.LoadPkcs12CollectionFromFile(files.Certificate, files.Password);
            var own = all.FirstOrDefault(one => one.HasPrivateKey)
                ?? throw new SettingsException($"cluster.tls: {files.Certificate} has no private key: name its file in cluster.tls.key");
            return SslStreamCertificateContext.Create(own, all, offline: true);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException or NotSupportedException)
        {
            throw new SettingsException($"cluster.tls: {files.Certificate} cannot be used: {e.Message}", e);
        }
    }

    private static SslStreamCertificateContext LoadTried(TlsFiles files)
    {
        var chain = Load(files);
        var certificate = chain.TargetCertificate;
        if (certificate.NotAfter.ToUniversalTime() <= DateTime.UtcNow)
            throw new SettingsException($"cluster.tls: the certificate {files.Certificate} expired at "
                + $"{certificate.NotAfter.ToUniversalTime():u}: other nodes would reject it; renew it");
        if (CertificateTrial.WhyNoHandshake(chain) is { } failure)
            throw new SettingsException($"cluster.tls: {files.Certificate} cannot be used, because {failure}");
        return chain;
    }

    private static X509Certificate2Collection LoadPem(TlsFiles files)
    {
        string? key = files.Key.Length > 0 ? files.Key : null;
        if (key is null && !File.ReadAllText(files.Certificate).Contains("PRIVATE KEY", StringComparison.Ordinal)) return [];
        var all = new X509Certificate2Collection(ForTls(files.Password.Length > 0
            ? X509Certificate2.CreateFromEncryptedPemFile(files.Certificate, files.Password, key)
            : X509Certificate2.CreateFromPemFile(files.Certificate, key)));
        all.ImportFromPemFile(files.Certificate);
        return all;
    }

    private static bool IsPem(string file)
    {
        using var reader = new StreamReader(file);
        var begin = new char[4096];
        int length = reader.ReadBlock(begin);
        return begin.AsSpan(0, length).Contains("-----BEGIN ", StringComparison.Ordinal);
    }
}
