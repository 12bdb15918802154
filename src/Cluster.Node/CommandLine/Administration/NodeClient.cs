using System.Globalization;
using System.Text;

namespace Cluster.Node.CommandLine;

/// <summary>A RESP connection from the command line to a running node. It sends one command at a time.</summary>
internal sealed class NodeClient : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Stream _stream;
    private readonly StreamReader _reader;

    private NodeClient(Stream stream)
    {
        _stream = stream;
        _reader = new StreamReader(_stream, Encoding.UTF8);
    }

    /// <exception cref="NodeRefusedException">The node is unreachable or rejects the connection.</exception>
    public static async Task<NodeClient> ConnectAsync(string address, CancellationToken cancellation) =>
        new(await ClientConnection.OpenAsync(address, "--at", Patience, cancellation).ConfigureAwait(false));

    /// <summary>Returns the text of a simple or bulk reply.</summary>
    /// <exception cref="NodeRefusedException">The node replied with an error, which is the message.</exception>
    public async Task<string> CallAsync(string[] arguments, CancellationToken cancellation)
    {
        var request = new StringBuilder().Append(CultureInfo.InvariantCulture, $"*{arguments.Length}\r\n");
        foreach (string argument in arguments)
            request.Append(CultureInfo.InvariantCulture, $"${Encoding.UTF8.GetByteCount(argument)}\r\n{argument}\r\n");
        await _stream.WriteAsync(Encoding.UTF8.GetBytes(request.ToString()), cancellation).ConfigureAwait(false);
        string first = await LineAsync(cancellation).ConfigureAwait(false);
        if (first.StartsWith('-')) throw new NodeRefusedException(first[1..]);
        if (first.StartsWith('+')) return first[1..];
        // Administrative replies are lines of text, ASCII except for names. The terminator is a line of its own.
        if (!first.StartsWith('$') || !int.TryParse(first.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out int bytes))
            throw new NodeRefusedException($"expected a string reply, got '{first}'");
        var text = new StringBuilder();
        for (int read = 0; read < bytes;)
        {
            string line = await LineAsync(cancellation).ConfigureAwait(false);
            text.AppendLine(line);
            read += Encoding.UTF8.GetByteCount(line) + 2;
            if (read == bytes) await LineAsync(cancellation).ConfigureAwait(false);
        }

        return text.ToString();
    }

    public ValueTask DisposeAsync()
    {
        _reader.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<string> LineAsync(CancellationToken cancellation) =>
        await _reader.ReadLineAsync(cancellation).ConfigureAwait(false) ?? throw new NodeRefusedException(
            "the node closed the connection: if it uses TLS, use --at tls://HOST:PORT; if it is stopping, try another node");
}
