using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Cluster.Node.Tests.Support;

/// <summary>A client that sends inline commands and reads one line, or one line and a bulk.</summary>
internal sealed class LineClient : IDisposable
{
    private readonly TcpClient _socket = new();
    private StreamReader _reader = StreamReader.Null;

    public static async Task<LineClient> ConnectAsync(IPEndPoint to)
    {
        var client = new LineClient();
        await client._socket.ConnectAsync(to);
        client._reader = new StreamReader(client._socket.GetStream(), Encoding.ASCII);
        return client;
    }

    public async Task<string> CallAsync(string command)
    {
        await _socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(command + "\r\n"));
        string? line = await LineAsync();
        return line is not null && line.StartsWith('$') && line != "$-1" ? $"{await LineAsync()}" : line ?? "closed";
    }

    /// <summary>Null when the other side has closed the connection.</summary>
    public async Task<string?> LineAsync()
    {
        try
        {
            return await _reader.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(30));
        }
        catch (IOException)
        {
            return null;
        }
    }

    public void Dispose() => _socket.Dispose();
}
