using System.Net;
using System.Net.Security;
using Akka.Configuration;
using ClusterConnections;

namespace Akka.Persistence.Replicated.Client;

/// <summary>The section akka.persistence.replicated of reference.conf.</summary>
internal sealed class StoreSettings
{
    public const string Path = "akka.persistence.replicated";

    public static readonly string[] Keys = ["endpoints", "name", "user", "password", "tls", "tls-authority", "tls-alias", "timeout"];

    private readonly DnsEndPoint[] _endpoints;
    private readonly LocalEndpoint? _local;
    private readonly NodeTrust _trust;

    /// <param name="path">The section that errors name.</param>
    public StoreSettings(Config config, LocalEndpoint? local, string path = Path)
    {
        ConfigurationException Invalid(string key, string cause) => new($"{path}.{key}: {cause}");
        (_endpoints, _local) = ([.. config.GetStringList("endpoints").Select(text => ParseEndpoint(text, path))], local);
        (Name, User, Password) = (config.GetString("name"), config.GetString("user"), config.GetString("password"));
        (Tls, Timeout) = (config.GetBoolean("tls"), config.GetTimeSpan("timeout"));
        if (_endpoints.Length == 0 && local is null) throw Invalid("endpoints", "list some nodes, or call AddJournalNode before AddAkka");
        if (Name.Length is 0 or > 100 || !Name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.'))
            throw Invalid("name", "it takes 1 to 100 letters, digits and the signs - _ .");
        if (Timeout <= TimeSpan.Zero || Timeout >= TimeSpan.FromDays(1))
            throw Invalid("timeout", "it must be positive and below a day; in .NET's configuration, 30 seconds are 00:00:30");
        string? file = config.GetString("tls-authority") is { Length: > 0 } given ? given : null;
        if (file is not null && !Tls) throw Invalid("tls-authority", "it needs tls = on");
        _trust = new NodeTrust(file)
        {
            Alias = config.GetString("tls-alias") is { Length: > 0 } alias ? alias : null,
            AuthorityAdvice = "; see tls-authority, or Authority for a ClusterClient",
            NameAdvice = "; see tls-alias, or Hosts for a ClusterClient",
        };
    }

    /// <summary>The address of the node in this process, once it is ready.</summary>
    public delegate Task<string> LocalEndpoint(CancellationToken cancellation);

    public string Name { get; }

    public string User { get; }

    public string Password { get; }

    public bool Tls { get; }

    public TimeSpan Timeout { get; }

    /// <summary>Equal for settings that name the same journal in the same way.</summary>
    public string Place => $"{Name} {string.Join<DnsEndPoint>(' ', _endpoints)}";

    /// <summary>Another node than before has served a route. It gets the former and the present one.</summary>
    public Action<string, string>? Moved { get; init; }

    /// <summary>Makes the TLS handshake with a host. The command line has its own rules of trust.</summary>
    public Func<Stream, string, CancellationToken, Task<Stream>> Secure { get => field ?? SecureAsync; init; }

    public static DnsEndPoint ParseEndpoint(string text, string path = Path) =>
        HostAndPort.TryParse(text, out var address) && address.Host.Length > 0
            ? new DnsEndPoint(address.Host, address.Port)
            : throw new ConfigurationException($"{path}.endpoints: '{text}' is not HOST:PORT");

    public async Task<DnsEndPoint> EndpointAsync(uint turn, CancellationToken cancellation) => _endpoints.Length > 0
        ? _endpoints[turn % _endpoints.Length]
        : ParseEndpoint(await _local!(cancellation).ConfigureAwait(false));

    private async Task<Stream> SecureAsync(Stream plain, string host, CancellationToken cancellation)
    {
        var tls = new SslStream(plain);
        try
        {
            await tls.AuthenticateAsClientAsync(_trust.OptionsFor(host), cancellation);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync();
            throw;
        }
    }
}
