using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Cluster.Server.Hosting.Network.Loops;
using Cluster.Server.Redis;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Cluster.Server.Hosting.Network;

/// <summary>
/// The Unix socket in a data folder, through which verbs reach its node without TLS (M66). It speaks the protocols of both ports, and asks
/// for the same credentials. Only the node's user can open it.
/// </summary>
internal sealed class NodeSocket : EndPoint, IDisposable
{
    private const string FileName = "node.sock";

    /// <summary>The limit of macOS. Linux and Windows take four more.</summary>
    private const int PathBytesMax = 103;

    /// <summary>Verbs send each command as an array, and no HTTP method begins with this byte.</summary>
    private const byte RespArray = (byte)'*';

    private readonly string _path;

    private NodeSocket(string path, Socket bound) => (_path, Bound) = (path, bound);

    /// <summary>It does not listen yet.</summary>
    public Socket Bound { get; }

    /// <summary>Replaces the file of a dead process, so the caller must hold the folder's lock.</summary>
    /// <exception cref="IOException">The system, the file system or the path allows no socket.</exception>
    public static NodeSocket Bind(string dataFolder)
    {
        string path = Path.Combine(dataFolder, FileName);
        var bound = Open(dataFolder, (socket, address) =>
        {
            File.Delete(path);
            socket.Bind(address);
            // Nobody can connect before it listens. On Windows it has the access list of its folder.
            if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        });
        return new(path, bound);
    }

    /// <summary>Null unless a node listens there.</summary>
    public static NetworkStream? TryConnect(string dataFolder)
    {
        try
        {
            return new(Open(dataFolder, (socket, address) => socket.Connect(address)), ownsSocket: true);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Serves Redis commands itself, and passes HTTP on.</summary>
    public static Func<ConnectionDelegate, ConnectionDelegate> Serving(RespServices resp) => http => async connection =>
    {
        var stopping = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().ConnectionClosedRequested;
        if (await BeginsWithCommandAsync(connection.Transport.Input, stopping).ConfigureAwait(false))
        {
            await ServeCommandsAsync(resp, connection.Transport, stopping).ConfigureAwait(false);
            return;
        }

        connection.Features.Set<ITlsConnectionFeature>(new Confidential());
        await http(connection).ConfigureAwait(false);
    };

    /// <summary>A socket that was bound through a link does not delete its file by itself.</summary>
    public void Dispose()
    {
        Bound.Dispose();
        try
        {
            File.Delete(_path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Nobody can connect to a file that is left, and the next start replaces it.
        }
    }

    public override string ToString() => _path;

    /// <summary>A long path is shortened by a link to the folder, which lies in a private temporary folder for the one call.</summary>
    private static Socket Open(string dataFolder, Action<Socket, UnixDomainSocketEndPoint> use)
    {
        Socket? socket = null;
        DirectoryInfo? temporary = null;
        try
        {
            string folder = Path.GetFullPath(dataFolder);
            if (System.Text.Encoding.UTF8.GetByteCount(Path.Combine(folder, FileName)) > PathBytesMax)
            {
                temporary = Directory.CreateTempSubdirectory();
                folder = Directory.CreateSymbolicLink(Path.Combine(temporary.FullName, "data"), folder).FullName;
            }

            socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            use(socket, new UnixDomainSocketEndPoint(Path.Combine(folder, FileName)));
            return socket;
        }
        catch (Exception e) when (e is IOException or SocketException or UnauthorizedAccessException or ArgumentOutOfRangeException
            or PlatformNotSupportedException)
        {
            socket?.Dispose();
            throw new IOException(e.Message, e);
        }
        finally
        {
            // This deletes the link, and does not follow it.
            temporary?.Delete(recursive: true);
        }
    }

    private static async Task<bool> BeginsWithCommandAsync(PipeReader input, CancellationToken stopping)
    {
        try
        {
            var read = await input.ReadAsync(stopping).ConfigureAwait(false);
            bool isCommand = read.Buffer.FirstSpan is [RespArray, ..];
            input.AdvanceTo(read.Buffer.Start);
            return isCommand;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return false; // The HTTP layer meets the same stop or broken connection, and ends it.
        }
    }

    private static async Task ServeCommandsAsync(RespServices resp, IDuplexPipe transport, CancellationToken stopping)
    {
        var session = resp.Sessions.Create(new IPEndPoint(IPAddress.Loopback, 0), local: null);
        resp.Clients.Add(session);
        try
        {
            await resp.Admission.WaitAsync(ClientPort.AdmissionWaitMax, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await new RespConnection(resp, session, transport).RunAsync(stopping).ConfigureAwait(false);
        }
        finally
        {
            resp.Clients.Remove(session);
        }
    }

    /// <summary>Kestrel counts a connection with this feature as HTTPS, which routes with secrets require.</summary>
    private sealed class Confidential : ITlsConnectionFeature
    {
        public X509Certificate2? ClientCertificate { get; set; }

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) => Task.FromResult(ClientCertificate);
    }
}
