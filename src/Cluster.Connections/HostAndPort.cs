namespace ClusterConnections;

/// <summary>An address as nodes announce it: HOST:PORT, without brackets.</summary>
internal static class HostAndPort
{
    /// <summary>An IPv6 address gets brackets.</summary>
    public static string InUrl(string address) => address.LastIndexOf(':') is var colon && address.IndexOf(':') < colon && address[0] != '['
        ? $"[{address[..colon]}]{address[colon..]}"
        : address;
}
