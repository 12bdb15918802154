using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>Encryption between nodes, and who keeps the users.</summary>
internal static class SecuritySection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup TlsGroup = Top.Group("tls", """
    Encryption between nodes. Turn it on for all nodes at once. Their addresses, also in seed-nodes, then begin with akka.ssl.tcp.
    The accepting node presents its certificate. The dialling node is authenticated by the shared secret.
    All certificates must have the same first DNS name. Name a private authority in `authority`.
    """);

    public static readonly Setting<string> Certificate = TlsGroup.Add("certificate", Empty, OfNode, FilePath, """
    A PEM file, with or without the key, or a PKCS#12 file. It is reloaded when it changes.
    Empty = no encryption, unless akka.remote.dot-netty.tcp configures it.
    """);

    public static readonly Setting<string> Key = TlsGroup.Add("key", Empty, OfNode, FilePath, """
    PEM file of the private key, if it is not in the file above.
    """);

    public static readonly Setting<string> Password = TlsGroup.Add("password", Empty, OfNode, Credential, """
    The password of the PKCS#12 file or the key.
    """);

    public static readonly Setting<string> Authority = TlsGroup.Add("authority", Empty, OfNode, FilePath, """
    A PEM file with the nodes' certificate authority, the issuing certificate first. Nodes trust only it, and not SSL_CERT_FILE.
    `cluster token` needs it. Empty = the machine's authorities.
    """);

    public static readonly Setting<string> AuthorityKey = TlsGroup.Add("authority-key", Empty, OfNode, FilePath, """
    A PEM file with the authority's private key. Without `certificate`, the node then issues its own for its configured hosts, and
    renews it. Nodes that join with a token get this key. Empty = none.
    """);

    public static readonly Setting<IReadOnlyList<string>> Hosts = TlsGroup.Add("hosts", "[]", OfNode, Custom(AuthorityFiles.ReadHosts), """
    Further names and addresses for that certificate, such as a load balancer's.
    """);

    public static readonly Setting<bool> Verify = TlsGroup.Add("verify", "on", OfNode, Switch, """
    off = accept any certificate from other nodes. Traffic is encrypted, but a man in the middle can read it.
    """);

    public static readonly Setting<bool> AllowInsecure = Top.Add("allow-insecure", "off", OfNode, Switch, """
    on = remoting and HTTP may listen on non-loopback addresses without a shared secret, and the Redis port without a password. Callers
    are then not authenticated. Use it only if every host on the network is trusted. The node warns at every start.
    """);
}
