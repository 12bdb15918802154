using System.Globalization;

namespace ClusterConnections;

/// <summary>An address. Nodes announce it as HOST:PORT, without brackets around an IPv6 address. People may type them.</summary>
/// <param name="Host">Without brackets. Empty for `:PORT`.</param>
internal readonly record struct HostAndPort(string Host, int Port)
{
    /// <summary>False if the text does not end with a port, or is a URL.</summary>
    public static bool TryParse(string text, out HostAndPort address)
    {
        address = default;
        int colon = text.LastIndexOf(':');
        if (colon < 0 || text.Contains('/')) return false;
        if (!ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.Integer, CultureInfo.InvariantCulture, out ushort port)) return false;
        address = new(text[..colon].Trim('[', ']'), port);
        return true;
    }

    /// <summary>For an address that a node has announced. Until it has, the port is 0.</summary>
    public static HostAndPort Parse(string text) => TryParse(text, out var address) ? address : new(text, 0);

    /// <summary>An IPv6 address gets brackets.</summary>
    public static string InUrl(string text)
    {
        bool isIPv6 = TryParse(text, out var address) && address.Host.Contains(':');
        return isIPv6 ? $"[{address.Host}]:{address.Port}" : text;
    }
}
