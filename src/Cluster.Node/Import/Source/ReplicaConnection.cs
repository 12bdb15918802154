namespace Cluster.Node.Import.Source;

/// <summary>A connection on which a source treats the importer as its replica. One thread reads, and another may acknowledge.</summary>
internal sealed class ReplicaConnection(SourceAddress source, SourceNode master, ImportOptions options) : IDisposable
{
    private readonly RespChannel _channel = source.Connect(master.Address);
    private readonly Lock _writing = new();
    private SourcePosition _agreed;

    public ByteSource Input => _channel.Input;

    /// <summary>Asks for the commands after a position. Returns the source's present history, or null if it has dropped them.</summary>
    public string? TryContinue(SourcePosition after)
    {
        Synchronize(after.History!, after.Offset + 1);
        return NextLine().Split(' ') is ["+CONTINUE", .. var rest] ? rest.FirstOrDefault(after.History) : null;
    }

    /// <summary>Returns when each master has begun a snapshot. They may wait for some seconds first, so all are asked at once.</summary>
    public static void AskForCopies(params IReadOnlyList<ReplicaConnection> connections)
    {
        var unasked = connections.Where(connection => connection._agreed.History is null).ToList();
        foreach (var connection in unasked) connection.Synchronize("?", -1);
        foreach (var connection in unasked) connection.ReadAgreement();
    }

    /// <summary>Reads the snapshot that was asked for. Returns its position.</summary>
    public SourcePosition Copy(KeySink keys, Inventory found)
    {
        if (NextLine() is not ['$', .. var size]) throw NotAsRedis();

        // It announces either its size or a mark that will follow it.
        long start = Input.Offset, selected = Snapshot.Read(Input, keys, found, options, master.SlotSet());
        DumpFormatException.ThrowUnless(size.StartsWith("EOF:", StringComparison.Ordinal)
            ? System.Text.Ascii.Equals(Input.Take(size.Length - 4), size.AsSpan(4))
            : size == $"{Input.Offset - start}");
        return _agreed with { Selected = selected };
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
            throw new IOException($"the connection to {master.Address} is closed", e);
        }
    }

    private Exception Refusal(string error) => SourceAddress.Refusal(master.Address, error) as IOException
        ?? (Exception)new NoReplicaException($"{master.Address} refuses PSYNC ({error.Split(", with args")[0]})");

    private NoReplicaException NotAsRedis() => new($"{master.Address} does not answer PSYNC as Redis does");

    private void ReadAgreement() =>
        _agreed = NextLine().Split(' ') is ["+FULLRESYNC", var history, var digits, ..] && long.TryParse(digits, out long offset)
            ? new SourcePosition { History = history, Offset = offset }
            : throw NotAsRedis();

    private void Synchronize(string history, long offset)
    {
        Write(RespChannel.Encode(["REPLCONF", "capa", "eof", "capa", "psync2"]));
        // Releases before 3.2 know no capabilities, and need none. Without the permission no acknowledgement would count.
        if (_channel.ReadLine() is ['-', 'N', ..] refusal) throw Refusal(refusal[1..]);
        // Valkey sends expiring fields only to a replica that says that it reads them. Redis refuses the option.
        Write(RespChannel.Encode(["REPLCONF", "version", "9.1.0"]));
        _channel.ReadLine();
        Write(RespChannel.Encode(["PSYNC", history, offset]));
    }

    /// <summary>The source sends empty lines while it prepares.</summary>
    private string NextLine()
    {
        string line;
        while ((line = _channel.ReadLine()) == "") options.Stop.ThrowIfCancellationRequested();
        return line[0] == '-' ? throw Refusal(line[1..]) : line;
    }
}
