using System.Net.Sockets;
using Cluster.ObjectStores;
using Cluster.Platform;
using Cluster.Server.Settings;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>Both ends of the Unix socket of the control API.</summary>
internal static class ControlSocket
{
    /// <summary>Replaces the socket file of a dead process. The mode is set before the socket listens.</summary>
    public static Socket Bind(string path, UnixFileMode mode)
    {
        var address = AddressOf(path);
        if (Path.Exists(path))
        {
            if (!FileStatus.Of(path).IsSocket) throw new SettingsException($"socket path exists but is not a socket: {path}");
            if (IsListening(address)) throw new SettingsException($"{path} is in use by another process");
            File.Delete(path);
        }

        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        var socket = Create();
        try
        {
            socket.Bind(address);
            if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, mode);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public static HttpClient CreateClient(string path)
    {
        var address = AddressOf(path);
        var transport = new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsync };
        return new(new SocketErrorHandler(transport)) { BaseAddress = new("http://localhost/") };

        async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
        {
            var socket = Create();
            try
            {
                await socket.ConnectAsync(address, cancellation).ConfigureAwait(false);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }
    }

    public static UnixDomainSocketEndPoint AddressOf(string path) => System.Text.Encoding.UTF8.GetByteCount(path) < 108
        ? new UnixDomainSocketEndPoint(path)
        : throw new SettingsException($"the path of a socket has at most 107 bytes: {path}");

    private static Socket Create() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private static bool IsListening(UnixDomainSocketEndPoint address)
    {
        using var probe = Create();
        try
        {
            probe.Connect(address);
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return false;
        }
    }
}
