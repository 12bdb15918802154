namespace Cluster.Node.CommandLine.Move;

/// <summary>A connection on which a source treats the importer as its replica. One thread reads, and another may acknowledge.</summary>
internal sealed class ReplicaConnection(SourceAddress source, string node) : IDisposable
{
    private readonly RespChannel _channel = source.Connect(node);
    private readonly Lock _writing = new();

    public ByteSource Input => _channel.Input;

    /// <summary>Asks for the commands after a position. Returns the source's present history, or null if it has dropped them.</summary>
    public string? TryContinue(SourcePosition after) =>
        Synchronize(after.History!, after.Offset + 1) is ["+CONTINUE", .. var rest] ? rest.FirstOrDefault(after.History) : null;

    /// <summary>Asks for a snapshot and reads it. Returns its position.</summary>
    public SourcePosition Copy(KeySink keys, Inventory found, ImportOptions options)
    {
        if (Synchronize("?", -1) is not ["+FULLRESYNC", var history, var digits, ..] || !long.TryParse(digits, out long offset)
            || NextLine() is not ['$', .. var size])
        {
            throw new MoveException($"{node} does not answer PSYNC as Redis does");
        }

        // It announces either its size or a mark that will follow it.
        long start = Input.Offset, selected = Snapshot.Read(Input, keys, found, options);
        DumpFormatException.ThrowUnless(size.StartsWith("EOF:", StringComparison.Ordinal)
            ? System.Text.Ascii.Equals(Input.Take(size.Length - 4), size.AsSpan(4))
            : size == $"{Input.Offset - start}");
        return new SourcePosition(Guid.Empty, history, offset, selected);
    }

    /// <param name="offset">Null during the copy, when the source only needs a sign of life.</param>
    public void Acknowledge(long? offset) => Write(offset is null ? "\n"u8 : RespChannel.Encode(["REPLCONF", "ACK", offset]));

    public void Dispose() => _channel.Dispose();

    private void Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            lock (_writing) _channel.Write(bytes, default);
        }
        catch (NotSupportedException e)
        {
            // A buffered stream says this when another thread has closed its socket.
            throw new IOException($"the connection to {node} is closed", e);
        }
    }

    private string[] Synchronize(string history, long offset)
    {
        Write(RespChannel.Encode(["REPLCONF", "capa", "eof", "capa", "psync2"]));
        // Releases before 3.2 know no capabilities, and need none. Without the permission no acknowledgement would count.
        if (_channel.ReadLine() is ['-', 'N', ..] refusal) throw SourceAddress.Refusal(node, refusal[1..]);
        // Valkey sends expiring fields only to a replica that says that it reads them. Redis refuses the option.
        Write(RespChannel.Encode(["REPLCONF", "version", "9.1.0"]));
        _channel.ReadLine();
        Write(RespChannel.Encode(["PSYNC", history, offset]));
        return NextLine().Split(' ');
    }

    /// <summary>The source sends empty lines while it prepares.</summary>
    private string NextLine()
    {
        string line;
        do line = _channel.ReadLine();
        while (line == "");
        return line[0] == '-' ? throw SourceAddress.Refusal(node, line[1..]) : line;
    }
}
