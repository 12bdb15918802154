using System.Data.Common;
using System.Globalization;
using System.Net.Http.Headers;
using System.Text;

namespace Cluster.Sqlite.Client;

/// <summary>A parsed connection string (docs/sqlite/dotnet.md). No message quotes a value, which may hold a misplaced password.</summary>
internal sealed class ConnectionSettings
{
    public const int DefaultTimeoutSeconds = 30;

    private const int DefaultPort = 8379;

    private readonly Dictionary<string, string> _unread = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> _known = [];

    public ConnectionSettings(string text)
    {
        var given = new DbConnectionStringBuilder { ConnectionString = text };
        foreach (string key in given.Keys) _unread[key.Replace(" ", "")] = (string)given[key];

        string nodes = Take("Nodes", "Node", "Server", "Host") ?? "";
        Nodes = [.. nodes.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Select(Address)];
        Database = Take("Database") ?? "";
        Credentials = (Take("User", "User ID", "Username", "UID"), Take("Password", "Secret", "PWD")) switch
        {
            (null, null) => null,
            (_, null) => throw Invalid("has User but no Password"),
            var (user, password) => new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))),
        };
        RootCertificate = Take("Root Certificate");
        CertificateName = Take("Certificate Name");
        TimeoutSeconds = Number("seconds", "Default Timeout", "Command Timeout") ?? DefaultTimeoutSeconds;
        MaxStaleness = TimeSpan.FromMilliseconds(Number("milliseconds", "Max Staleness") ?? 0);
        LocalReads = Flag("Local Reads") ?? true;
        ForeignKeys = Flag("Foreign Keys");
        Pooling = Flag("Pooling") ?? true;
        Create = Flag("Create") ?? false;
        StrictReaders = Flag("Strict Readers") ?? false;
        ActsAs030 = Take("Compatibility") switch
        {
            null => false,
            "0.3" or "0.3.0" => true,
            _ => throw Invalid("needs 0.3 for Compatibility, or no such key"),
        };

        if (_unread.Count > 0) throw Invalid($"has the unknown key '{_unread.Keys.First()}'. The keys are {string.Join(", ", _known)}");
        if (Nodes.Length == 0 || Database.Trim('.') == "") throw Invalid("needs Nodes and Database, as in Nodes=host:8379;Database=app");
        if ((RootCertificate ?? CertificateName) is not null && Nodes.Any(node => node.Scheme != Uri.UriSchemeHttps))
            throw Invalid("names a certificate, so each of its Nodes must begin with https://");
    }

    public Uri[] Nodes { get; }

    public string Database { get; }

    public AuthenticationHeaderValue? Credentials { get; }

    public string? RootCertificate { get; }

    public string? CertificateName { get; }

    public int TimeoutSeconds { get; }

    public TimeSpan MaxStaleness { get; }

    public bool LocalReads { get; }

    public bool? ForeignKeys { get; }

    public bool Pooling { get; }

    public bool Create { get; }

    public bool StrictReaders { get; }

    /// <summary>Closing ends the session, each transaction that is not deferred takes the write lock, and results report no keys.</summary>
    public bool ActsAs030 { get; }

    private static Uri Address(string text)
    {
        // An unknown scheme has no default port, which tells "host" from "host:80".
        bool isUrl = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate((isUrl ? "" : "node://") + text.TrimEnd('/') + "/", UriKind.Absolute, out var url)
            || url is not { Scheme: "node" or "http" or "https", Host: not "", UserInfo: "", Query: "", Fragment: "" })
        {
            throw Invalid("needs Nodes of the form HOST:PORT or https://HOST:PORT, with commas between them");
        }

        return url.Scheme == "node" ? new UriBuilder(url) { Scheme = "http", Port = url.Port < 0 ? DefaultPort : url.Port }.Uri : url;
    }

    private static ArgumentException Invalid(string problem) => new($"The connection string {problem}.");

    private string? Take(params string[] names)
    {
        _known.Add(names[0]);
        string? found = null;
        foreach (string name in names)
            if (_unread.Remove(name.Replace(" ", ""), out string? value))
                found = found is null ? value : throw Invalid($"has {names[0]} twice, once as {name}");
        return found;
    }

    private int? Number(string unit, params string[] names) => Take(names) is not { } text ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number
        : throw Invalid($"needs a whole number of {unit} for {names[0]}");

    private bool? Flag(string name) => Take(name)?.ToUpperInvariant() switch
    {
        null => null,
        "TRUE" or "YES" or "ON" or "1" => true,
        "FALSE" or "NO" or "OFF" or "0" => false,
        _ => throw Invalid($"needs true or false for {name}"),
    };
}
