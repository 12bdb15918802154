namespace Cluster.Server.Settings;

/// <summary>The node's certificate files. If <see cref="Certificate"/> is empty, these settings do not enable TLS.</summary>
/// <param name="Certificate">Full path of a PEM or PKCS#12 file.</param>
/// <param name="Key">Full path of the private key, if it is in a separate file.</param>
/// <param name="Verify">Whether to validate other nodes' certificates.</param>
internal sealed record TlsFiles(string Certificate, string Key, string Password, bool Verify)
{
    public bool AreGiven => Certificate.Length > 0;
}
