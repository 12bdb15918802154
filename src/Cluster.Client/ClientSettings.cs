using System.Data.Common;
using System.Net;
using System.Security.Cryptography;
using Cluster.Sqlite.Client;
using ClusterConnections;

namespace Cluster.Client;

/// <summary>The connection string of a <see cref="ClusterClient"/> (docs/client.md). No message quotes what may be a password.</summary>
internal sealed class ClientSettings
{
    public ClientSettings(string text)
    {
        var keys = new ConnectionKeys(text);
        DataSource = keys.Take("Data Source");
        string hosts = keys.Take("Hosts", "Host", "Server") ?? "";
        User = keys.Take("User", "User ID", "Username", "UID");
        Password = keys.Take("Password", "PWD");
        Authority = keys.Take("Authority", "Root Certificate") is { } file ? Path.GetFullPath(file) : null;
        UsesTls = keys.Flag("TLS", "SSL") ?? Authority is not null;
        Timeout = keys.Number("seconds", "Default Timeout", "Command Timeout", "Timeout") is { } seconds
            ? TimeSpan.FromSeconds(seconds)
            : null;
        LocalReads = keys.Flag("Local Reads");
        MaxStalenessMillis = keys.Number("milliseconds", "Max Staleness");
        Enlist = keys.Flag("Enlist");
        keys.RefuseOthers();

        Hosts = HostList.Parse(hosts, UsesTls, ConnectionKeys.Invalid);
        if ((Hosts.Length > 0) == (DataSource is not null))
            throw ConnectionKeys.Invalid("needs either Hosts or Data Source, as in Hosts=db1,db2,db3 or Data Source=FOLDER");
        if (DataSource is not null && (UsesTls || (User ?? Password) is not null))
            throw ConnectionKeys.Invalid("has Data Source, a local folder, which takes no User, Password or TLS. Name nodes with Hosts");
        if (User is not null && Password is null) throw ConnectionKeys.Invalid("has User but no Password");
        if (Authority is not null && !UsesTls) throw ConnectionKeys.Invalid("has an Authority, which needs TLS");
        if (Timeout is { TotalSeconds: 0 or > 3600 }) throw ConnectionKeys.Invalid("needs 1 to 3600 seconds for Default Timeout");
        if (DataSource is not null && File.Exists(DataSource))
            throw ConnectionKeys.Invalid("names a file as Data Source. It needs a folder, which gets NAME.db for each database");
        Trust = TrustOf(Authority);
    }

    /// <summary>A folder, or ":memory:". Null for a cluster.</summary>
    public string? DataSource { get; }

    public (DnsEndPoint Redis, Uri Http)[] Hosts { get; }

    public string? User { get; }

    public string? Password { get; }

    public string? Authority { get; }

    public bool UsesTls { get; }

    public NodeTrust Trust { get; }

    /// <summary>How long a call is repeated. Null leaves each client its own time.</summary>
    public TimeSpan? Timeout { get; }

    public string HttpAddresses => string.Join(',', Hosts.Select(host => host.Http.AbsoluteUri));

    private bool? LocalReads { get; }

    private int? MaxStalenessMillis { get; }

    private bool? Enlist { get; }

    public string ForSql(string database) => ForSql(database, "Nodes", HttpAddresses);

    /// <summary>A missing database is created, as a file is.</summary>
    /// <param name="placeKey">The key that says where the database is.</param>
    public string ForSql(string database, string placeKey, string place) => new DbConnectionStringBuilder
    {
        [placeKey] = place, ["Database"] = database, ["User"] = User, ["Password"] = Password, ["Authority"] = Authority,
        ["Default Timeout"] = (int?)Timeout?.TotalSeconds, ["Local Reads"] = LocalReads, ["Max Staleness"] = MaxStalenessMillis,
        ["Enlist"] = Enlist, ["Create"] = true,
    }.ConnectionString;

    /// <param name="kind">What a file cannot serve.</param>
    public void RequireHosts(string kind)
    {
        if (DataSource is null) return;
        throw new InvalidOperationException(
            $"{kind} needs Hosts in the connection string. Data Source serves only SQL and documents. `cluster start` runs a node.");
    }

    private static NodeTrust TrustOf(string? authority)
    {
        try
        {
            var trust = new NodeTrust(authority)
            {
                Alias = NodeTrust.ClusterName,
                AuthorityAdvice = "; see Authority in the connection string",
                NameAdvice = "; see Hosts in the connection string",
            };
            return trust.IsEmpty ? throw ConnectionKeys.Invalid($"has the Authority {authority}, which has no PEM certificate") : trust;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw ConnectionKeys.Invalid($"has an Authority that cannot be read: {error.Message.TrimEnd('.')}");
        }
    }
}
