using Cluster.Node.Configuration;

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

    private const string HostsKey = "cluster.tls.hosts";

    /// <summary>No certificate is configured, so the node makes its own.</summary>
    public bool IssuesOwn { get; private init; }

    /// <summary>Null if there is none.</summary>
    public static AuthorityFiles? Read(SettingsReader reader)
    {
        const string Expected = "a list of host names and IP addresses";
        string certificates = reader.Text(CertificatesKey);
        string key = reader.Text(KeyKey);
        var hosts = reader.TextList(HostsKey, Expected);
        bool issues = key.Length > 0 && reader.Text("cluster.tls.certificate").Length == 0;
        if (hosts.Any(host => Uri.CheckHostName(host) == UriHostNameType.Unknown)) throw reader.Wrong(HostsKey, Expected);
        if (key.Length > 0 && certificates.Length == 0) throw new SettingsException($"{KeyKey} needs {CertificatesKey}");
        if (hosts.Count > 0 && !issues)
            throw new SettingsException($"{HostsKey} is for a certificate that the node issues: it needs {KeyKey}, and no certificate");
        if (certificates.Length == 0) return null;
        return new(Path.GetFullPath(certificates), key.Length == 0 ? "" : Path.GetFullPath(key), hosts) { IssuesOwn = issues };
    }
}
