using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The HTTP port.</summary>
internal static class HttpSection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup HttpGroup = Top.Group("http", """
    Health, metrics and topology.
    """);

    public static readonly Setting<string> Host = HttpGroup.Add("host", Quoted("127.0.0.1"), OfNode, Text, """
    Address to listen on.
    """);

    public static readonly Setting<int> Port = HttpGroup.Add("port", "8379", OfNode, PortNumber, """
    0 = any free port; the ready line says which.
    """);

    public static readonly Setting<int?> MaxConnections = HttpGroup.Add("max-connections", "auto", OfNode, IntegerOrAuto(8, 1_000_000), """
    Near this many, new connections replace idle ones. If all are busy, requests get 429, except for probes. auto = 4 per MiB of memory,
    up to 10,000. They take at most a tenth of the open files.
    """);

    public static readonly Setting<IReadOnlyList<string>> AllowedHosts = HttpGroup.Add(
        "allowed-hosts", "[]", OfNode, ListOf("a list of host names"), """
    Names under which a browser may reach this node over plain HTTP without the secret, like ["cluster.example.com"].
    IP addresses, localhost and the node's own host names need no entry. Neither do probes, Prometheus and other programs.
    Pages of a listed host may also send requests here.
    """);

    public static readonly Setting<bool?> RequireCredentials = HttpGroup.Add("require-credentials", "auto", Stored, SwitchOrAuto, """
    auto = a request needs a user's password or the shared secret if Redis clients need a password or lack a right, or if this port
    reaches farther than theirs. It also does if there is a secret and the host is no loopback address.
    on = every request does. /health/... and the sign-in page stay open.
    off = as auto, and where the host is no loopback address, ~* +@all gives no right on HTTP: users need rules such as http:view.
    A cluster that stores no value has off.
    """);

    public static readonly Setting<bool?> RequireTls = HttpGroup.Add("require-tls", "auto", Stored, SwitchOrAuto, """
    on = plain HTTP is refused, except for /health/... Needs cluster.tls.certificate. auto = as cluster.resp.tls.
    """);
}
