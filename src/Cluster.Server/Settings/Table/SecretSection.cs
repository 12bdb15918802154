using Cluster.Server.Control.Keys;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The secret that all nodes share.</summary>
internal static class SecretSection
{
    public static readonly SettingGroup Top = new();

    public static readonly Setting<string> SecretsDir = Top.Add("secrets-dir", Empty, OfNode, FilePath, """
    The folder that `cluster secrets` has made, the same on all nodes. It gives a new cluster a secret, TLS on all ports, users and a key
    for the archive (docs/operations/seed-nodes.md). A new node copies it into its data folder, and reads it no more once it is in the
    cluster. Clients and HTTP then use the host of akka.remote.dot-netty.tcp.hostname too. Empty = none.
    """);

    public static readonly Setting<string> Secret = Top.Add("secret", Empty, OfNode, Credential, """
    The shared secret of all nodes, at least 16 characters. Generate it with `openssl rand -hex 32`. Nodes authenticate each other with it.
    HTTP on a non-loopback address requires it, as "Authorization: Bearer SECRET" or as the Basic password.
    To rotate it, list several, separated by spaces. All are accepted and the first is used (docs/operations/security.md).
    """);

    public static readonly Setting<string> SecretFile = Top.Add("secret-file", Empty, OfNode, FilePath, """
    A file with the secrets, separated by white space. It is reloaded when it changes. In a file of several lines, lines that begin with #
    are comments. Empty = use cluster.secret.
    """);
}
