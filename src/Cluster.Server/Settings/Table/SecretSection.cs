using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The secret that all nodes share.</summary>
internal static class SecretSection
{
    public static readonly SettingGroup Top = new();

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
