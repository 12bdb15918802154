using System.Net;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;

namespace Akka.Persistence.Replicated;

/// <summary>The section akka.persistence.replicated of reference.conf.</summary>
internal sealed class StoreSettings
{
    public const string Path = "akka.persistence.replicated";

    private readonly DnsEndPoint[] _endpoints;
    private readonly LocalEndpoint? _local;

    public StoreSettings(Config config, LocalEndpoint? local)
    {
        var known = ReplicatedPersistence.DefaultConfiguration().GetConfig(Path);
        if (config.AsEnumerable().FirstOrDefault(setting => !known.HasPath(setting.Key)).Key is { } unknown)
            throw Invalid(unknown, "there is no such setting");
        (_endpoints, _local) = ([.. config.GetStringList("endpoints").Select(ParseEndpoint)], local);
        (Name, User, Password) = (config.GetString("name"), config.GetString("user"), config.GetString("password"));
        (Tls, Timeout) = (config.GetBoolean("tls"), config.GetTimeSpan("timeout"));
        if (_endpoints.Length == 0 && local is null) throw Invalid("endpoints", "list some nodes, or call AddJournalNode before AddAkka");
        if (Name.Length is 0 or > 100 || !Name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.'))
            throw Invalid("name", "it takes 1 to 100 letters, digits and the signs - _ .");
        if (Timeout <= TimeSpan.Zero || Timeout >= TimeSpan.FromDays(1))
            throw Invalid("timeout", "it must be positive and below a day; in .NET's configuration, 30 seconds are 00:00:30");
        if (config.GetString("tls-authority") is not { Length: > 0 } file) return;
        if (!Tls) throw Invalid("tls-authority", "it needs tls = on");
        Trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        Trust.CustomTrustStore.ImportFromPemFile(file);
    }

    /// <summary>The address of the node in this process, once it is ready.</summary>
    public delegate Task<string> LocalEndpoint(CancellationToken cancellation);

    public string Name { get; }

    public string User { get; }

    public string Password { get; }

    public bool Tls { get; }

    public X509ChainPolicy? Trust { get; }

    public TimeSpan Timeout { get; }

    public static DnsEndPoint ParseEndpoint(string text) =>
        text.LastIndexOf(':') is > 0 and var colon && ushort.TryParse(text.AsSpan(colon + 1), out ushort port) && !text.Contains('/')
            ? new DnsEndPoint(text[..colon].Trim('[', ']'), port)
            : throw Invalid("endpoints", $"'{text}' is not HOST:PORT");

    public async Task<DnsEndPoint> EndpointAsync(uint turn, CancellationToken cancellation) => _endpoints.Length > 0
        ? _endpoints[turn % _endpoints.Length]
        : ParseEndpoint(await _local!(cancellation).ConfigureAwait(false));

    private static ConfigurationException Invalid(string key, string cause) => new($"{Path}.{key}: {cause}");
}
