using Akka.Configuration;

namespace Cluster.Actors.Remoting;

/// <summary>What <see cref="SocketTransport"/> reads of Akka's section for TCP.</summary>
internal sealed class TransportSettings(Config tcp)
{
    public const string Section = "akka.remote.dot-netty.tcp";

    public string BindHost { get; } = tcp.GetString("hostname") is { Length: > 0 } host ? host : "0.0.0.0";

    public string PublicHost => tcp.GetString("public-hostname") is { Length: > 0 } host ? host : BindHost;

    public int Port => tcp.GetInt("port");

    /// <summary>0: the port that is listened on.</summary>
    public int PublicPort => tcp.GetInt("public-port");

    public int Backlog => tcp.GetInt("backlog");

    public bool PrefersIPv6 { get; } = tcp.GetBoolean("dns-use-ipv6");

    public bool NoDelay { get; } = tcp.GetBoolean("tcp-nodelay");

    public bool KeepAlive { get; } = tcp.GetBoolean("tcp-keepalive");

    public TimeSpan ConnectTimeout { get; } = tcp.GetTimeSpan("connection-timeout");

    public int FrameBytesMax { get; } = Bytes(tcp, "maximum-frame-size");

    public int SendBufferBytes { get; } = Bytes(tcp, "send-buffer-size");

    public int ReceiveBufferBytes { get; } = Bytes(tcp, "receive-buffer-size");

    private static int Bytes(Config tcp, string key) => (int)Math.Min(tcp.GetByteSize(key) ?? 0, 1 << 30);
}
