using System.Buffers.Binary;
using Cluster.Commands.Keys;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches;

/// <summary>A key's version at WATCH. The client's node keeps it until EXEC.</summary>
/// <param name="Term">The issuing leader's term, which is also that of the record at the LSN.</param>
/// <param name="Lsn">The WATCH saw the key as it is at this LSN.</param>
internal readonly record struct WatchToken(long Term, long Lsn)
{
    public const int Bytes = 16;

    /// <summary>A child of a move puts its number plus one above these bits of the term.</summary>
    internal const int TagShift = 48;

    /// <summary>The token of a failed WATCH. An EXEC with it always aborts.</summary>
    public static readonly WatchToken Unknown;

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, Term);
        BinaryPrimitives.WriteInt64LittleEndian(to[8..], Lsn);
    }

    public static WatchToken Read(ReadOnlySpan<byte> from) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(from), BinaryPrimitives.ReadInt64LittleEndian(from[8..]));
}

/// <summary>
/// The value of a <see cref="CommandKind.Transaction"/>, little-endian: `i32 watches`, per watch `i32 key length, i64 term, i64 LSN, key`,
/// then the commands as <see cref="BatchCodec.WriteCommands"/> writes them. Lengths are checked, because it may come from another node.
/// A watch in a database other than 0 follows an i32 with the negated database.
/// </summary>
internal ref struct TransactionReader
{
    public const int HeaderBytes = 4;
    public const int WatchBytes = 4 + WatchToken.Bytes;

    private ReadOnlySpan<byte> _rest;
    private int _watches;

    /// <summary>Throws <see cref="CommandFormatException"/> if it does not have the documented shape.</summary>
    public TransactionReader(ReadOnlySpan<byte> value)
    {
        if (value.Length < HeaderBytes) throw new CommandFormatException("a transaction is truncated");
        _watches = BinaryPrimitives.ReadInt32LittleEndian(value);
        if (_watches < 0) throw new CommandFormatException("a transaction has a negative number of watches");
        _rest = value[HeaderBytes..];
    }

    public ReadOnlySpan<byte> Key { get; private set; }

    public int Database { get; private set; }

    public WatchToken Token { get; private set; }

    /// <summary>False at the end; then <see cref="Commands"/> may be read.</summary>
    public bool NextWatch()
    {
        if (_watches == 0) return false;
        _watches--;
        Database = BinaryPrimitives.TryReadInt32LittleEndian(_rest, out int first) && first is < 0 and > -Databases.CountMax ? -first : 0;
        if (Database != 0) _rest = _rest[sizeof(int)..];
        if (_rest.Length < WatchBytes) throw new CommandFormatException("a watch is truncated");
        int key = BinaryPrimitives.ReadInt32LittleEndian(_rest);
        if (key < 0 || key > _rest.Length - WatchBytes) throw new CommandFormatException("a watch is longer than its transaction");
        Token = WatchToken.Read(_rest[4..]);
        Key = _rest.Slice(WatchBytes, key);
        _rest = _rest[(WatchBytes + key)..];
        return true;
    }

    public readonly ReadOnlySpan<byte> Commands => _rest;
}
