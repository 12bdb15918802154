using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The certificate authority of the cluster's nodes.</summary>
/// <param name="Certificates">Full path of a PEM file.</param>
/// <param name="Key">Full path of a PEM file. Empty if the node cannot issue certificates.</param>
/// <param name="Hosts">Further names for the node's certificate.</param>
internal sealed record AuthorityFiles(string Certificates, string Key, IReadOnlyList<string> Hosts)
{
    public const string CertificatesKey = "cluster.tls.authority", KeyKey = "cluster.tls.authority-key";

    /// <summary>In the data folder: the certificate that the node has issued to itself, with its key.</summary>
    public const string IssuedName = "node.pem";

    /// <summary>No certificate is configured, so the node makes its own.</summary>
    public bool IssuesOwn { get; private init; }

    /// <summary>Null if there is none.</summary>
    public static AuthorityFiles? Read(SettingsReader reader)
    {
        string certificates = reader.Get(SecuritySection.Authority);
        string key = reader.Get(SecuritySection.AuthorityKey);
        var hosts = reader.Get(SecuritySection.Hosts);
        bool issues = key.Length > 0 && reader.Get(SecuritySection.Certificate).Length == 0;
        if (key.Length > 0 && certificates.Length == 0) throw new SettingsException($"{KeyKey} needs {CertificatesKey}");
        if (hosts.Count > 0 && !issues)
            throw new SettingsException(
                $"{SecuritySection.Hosts.Key} is for a certificate that the node issues: it needs {KeyKey}, and no certificate");
        if (certificates.Length == 0) return null;
        return new(Path.GetFullPath(certificates), key.Length == 0 ? "" : Path.GetFullPath(key), hosts) { IssuesOwn = issues };
    }

    public static IReadOnlyList<string> ReadHosts(SettingsReader reader, string key)
    {
        const string Expected = "a list of host names and IP addresses";
        var hosts = reader.TextList(key, Expected);
        return hosts.Any(host => Uri.CheckHostName(host) == UriHostNameType.Unknown) ? throw reader.Wrong(key, Expected) : hosts;
    }
}
