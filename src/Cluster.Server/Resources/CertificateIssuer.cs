using System.Security.Cryptography;
using System.Text;
using Cluster.Platform;
using Cluster.Server.Settings;
using Cluster.Storage;
using Cluster.Storage.State;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Resources;

/// <summary>
/// Issues the node's certificate at each start, and again after a third of its lifetime. It needs no other node. The file is replaced
/// atomically, and <see cref="NodeCertificate"/> reloads it.
/// </summary>
internal sealed class CertificateIssuer : IDisposable
{
    /// <summary>A node that has started with a wrong clock is out of reach from the correction until the next check.</summary>
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(1);

    /// <summary>Apple's systems refuse a certificate of over 825 days.</summary>
    private static readonly TimeSpan CoveredStepMax = TimeSpan.FromDays(730);

    private readonly ClusterSettings _settings;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly (DateTimeOffset Time, long Timestamp) _start;
    private readonly ITimer _timer;
    private readonly Lock _renewing = new();
    private DateTimeOffset? _triedAt;
    private string? _failure;
    private volatile string? _flaw;

    /// <exception cref="SettingsException">There is no certificate, and none can be issued.</exception>
    public CertificateIssuer(ClusterSettings settings, ILogger log, TimeProvider time)
    {
        (_settings, _log, _time) = (settings, log, time);
        _start = (time.GetUtcNow(), time.GetTimestamp());
        RenewIfDue();
        // A full disk must not prevent a start while the last certificate is still good.
        if (_failure is not null && !File.Exists(settings.Tls.Certificate)) throw new SettingsException($"cluster.tls: {_failure}");
        _timer = time.CreateTimer(_ => RenewIfDue(), null, CheckEvery, CheckEvery);
    }

    /// <summary>Why the last attempt has failed, or null.</summary>
    public string? Failure => Volatile.Read(ref _failure);

    /// <summary>Why strict clients refuse the certificates of the authority, or null.</summary>
    public string? Flaw => _flaw;

    /// <exception cref="IOException">A file cannot be read.</exception>
    public static NodeAuthority Read(AuthorityFiles files) =>
        new(File.ReadAllText(files.Certificates), files.Key.Length == 0 ? null : File.ReadAllText(files.Key));

    public void Dispose() => _timer.Dispose();

    /// <summary>The names in that node's certificate.</summary>
    public static IEnumerable<string> HostsOf(ClusterSettings settings) => HostsOf(
        [settings.Remoting.Host, settings.Resp.Host, settings.RespAnnounced.Host, settings.Http.Host, .. settings.Authority!.Hosts]);

    public static IEnumerable<string> HostsOf(string[] configured) =>
        configured.Where(host => host.Length > 0 && !SettingsRules.IsAny(host)).Concat(["localhost", "127.0.0.1", "::1"]);

    /// <summary>After a change of the authority. Returns <see cref="Failure"/>. Blocks.</summary>
    public string? RenewNow()
    {
        lock (_renewing)
        {
            Renew(_time.GetUtcNow());
            return _failure;
        }
    }

    /// <summary>A renewal that waits for the disk makes later checks return at once.</summary>
    private void RenewIfDue()
    {
        if (!_renewing.TryEnter()) return;
        try
        {
            var now = _time.GetUtcNow();
            if (IsDue(now)) Renew(now);
        }
        finally
        {
            _renewing.Exit();
        }
    }

    /// <summary>A clock that is set back would leave a certificate that is not valid yet.</summary>
    private bool IsDue(DateTimeOffset now) =>
        _triedAt is not { } last || now <= last - RetryAfter
        || now >= last + (_failure is null ? NodeAuthority.NodeLifetime / 3 : RetryAfter);

    private void Renew(DateTimeOffset now)
    {
        // If the clock has jumped since the start, the clients may have the time with or without that. So the certificate covers both.
        var withoutJumps = _start.Time + _time.GetElapsedTime(_start.Timestamp);
        var alsoAt = (now - withoutJumps).Duration() <= CoveredStepMax ? withoutJumps : now;
        _triedAt = now;
        try
        {
            var authority = Read(_settings.Authority!);
            string issued = authority.Issue(_settings.NodeName, HostsOf(_settings), now, alsoAt);
            // Without an earlier certificate the node takes this one, so that it can start and be given another authority.
            if (File.Exists(_settings.Tls.Certificate) && NodeAuthority.WhyNoHandshakeWith(issued) is { } cause)
                throw new CryptographicException($"{cause}. The node keeps its previous certificate");
            StateFile.Replace(CurrentPlatform.Files, _settings.Tls.Certificate, Encoding.ASCII.GetBytes(issued));
            _flaw = authority.WhyNotStrict();
            Volatile.Write(ref _failure, null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException
            or StorageException)
        {
            string failure = $"no certificate can be issued with {_settings.Authority!.Key}: {e.Message}";
            if (Interlocked.Exchange(ref _failure, failure) != failure) _log.LogError("{Failure}", failure);
        }
    }
}
