using System.Data.Common;
using System.Net.Http.Headers;
using System.Text;
using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>A parsed connection string (docs/sqlite/dotnet.md). No message quotes a value, which may hold a misplaced password.</summary>
internal sealed class ConnectionSettings
{
    public const int DefaultTimeoutSeconds = 30;

    /// <summary>A ClusterClient with a Data Source puts one of these in the place of Hosts.</summary>
    public const string FolderKey = "Folder", TemporaryFolderKey = "Temporary Folder";

    private const int DefaultPort = 8379;

    private const string HostsKey = "Hosts";

    /// <summary>These name HTTP addresses, which may have the path of a proxy.</summary>
    private static readonly string[] NodeKeys = ["Nodes", "Node", "Server", "Host"];

    public ConnectionSettings(string text)
    {
        var keys = new ConnectionKeys(text);
        string? hosts = keys.Take(HostsKey), nodes = keys.Take(NodeKeys);
        Database = keys.Take("Database") ?? "";
        Credentials = (keys.Take("User", "User ID", "Username", "UID"), keys.Take("Password", "Secret", "PWD")) switch
        {
            (null, null) => null,
            (_, null) => throw ConnectionKeys.Invalid("has User but no Password"),
            var (user, password) => new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))),
        };
        Authority = keys.Take("Authority", "Root Certificate");
        CertificateName = keys.Take("Certificate Name");
        bool namesCertificate = (Authority ?? CertificateName) is not null;
        bool usesTls = keys.Flag("TLS", "SSL") ?? namesCertificate;
        TimeoutSeconds = keys.Number("seconds", "Default Timeout", "Command Timeout") ?? DefaultTimeoutSeconds;
        MaxStaleness = TimeSpan.FromMilliseconds(keys.Number("milliseconds", "Max Staleness") ?? 0);
        LocalReads = keys.Flag("Local Reads") ?? true;
        ForeignKeys = keys.Flag("Foreign Keys");
        Pooling = keys.Flag("Pooling") ?? true;
        Create = keys.Flag("Create") ?? false;
        Enlist = keys.Flag("Enlist") ?? true;
        string? temporary = keys.TakeUnlisted(TemporaryFolderKey);
        Folder = keys.TakeUnlisted(FolderKey) ?? temporary;
        IsTemporary = temporary is not null;
        keys.Ignore("Strict Readers", "Keep Sessions"); // Both always hold.
        keys.RefuseOthers();

        if (hosts is not null && nodes is not null) throw ConnectionKeys.Invalid("has Hosts and Nodes. Keep one of them");
        if (namesCertificate && !usesTls) throw ConnectionKeys.Invalid("names a certificate, which needs TLS");
        Nodes = hosts is null
            ? [.. HostList.Split(nodes ?? "").Select(Address)]
            : [.. HostList.Parse(hosts, usesTls, ConnectionKeys.Invalid).Select(host => host.Http)];
        if (Folder is null ? Nodes.Length == 0 || Database.Trim('.') == "" : Nodes.Length > 0 || !StoreName.IsValid(Database))
            throw ConnectionKeys.Invalid("needs Hosts and Database, as in Hosts=db1,db2,db3;Database=app");
        if (usesTls && Nodes.Any(node => node.Scheme != Uri.UriSchemeHttps))
            throw ConnectionKeys.Invalid("has TLS or names a certificate, so each of its Nodes must begin with https://");
    }

    public Uri[] Nodes { get; }

    /// <summary>Has the file that stands in for the database. Null for a cluster.</summary>
    public string? Folder { get; }

    /// <summary>Commits to that file need not outlast the process.</summary>
    public bool IsTemporary { get; }

    public string Database { get; }

    public AuthenticationHeaderValue? Credentials { get; }

    public string? Authority { get; }

    public string? CertificateName { get; }

    public int TimeoutSeconds { get; }

    public TimeSpan MaxStaleness { get; }

    public bool LocalReads { get; }

    public bool? ForeignKeys { get; }

    public bool Pooling { get; }

    public bool Create { get; }

    /// <summary>Whether an ambient transaction concerns the connection, which then refuses to open.</summary>
    public bool Enlist { get; }

    /// <summary>Whether it is a connection string of Microsoft.Data.Sqlite.</summary>
    public static bool NamesFile(string? text)
    {
        const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;
        if (text is null || !(text.Contains("Source", AnyCase) || text.Contains("Filename", AnyCase))) return false;
        var given = new DbConnectionStringBuilder { ConnectionString = text };
        bool namesCluster = given.ContainsKey(HostsKey) || Array.Exists(NodeKeys, given.ContainsKey);
        return !namesCluster && Array.Exists(["Data Source", "DataSource", "Filename"], given.ContainsKey);
    }

    private static Uri Address(string text)
    {
        // An unknown scheme has no default port, which tells "host" from "host:80".
        bool isUrl = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate((isUrl ? "" : "node://") + text.TrimEnd('/') + "/", UriKind.Absolute, out var url)
            || url is not { Scheme: "node" or "http" or "https", Host: not "", UserInfo: "", Query: "", Fragment: "" })
        {
            throw ConnectionKeys.Invalid("needs Nodes of the form HOST:PORT or https://HOST:PORT, with commas between them");
        }

        return url.Scheme == "node" ? new UriBuilder(url) { Scheme = "http", Port = url.Port < 0 ? DefaultPort : url.Port }.Uri : url;
    }
}
