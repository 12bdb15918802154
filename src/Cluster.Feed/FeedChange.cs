using System.Globalization;
using System.Text;

namespace Cluster.Feed;

/// <summary>
/// One change of a key, a row or a document. An operation with the name of a Redis command has that command's arguments and effect.
/// A database or bucket has "insert", "update", "delete", "schema" and "flush".
/// </summary>
public sealed class FeedChange
{
    /// <summary>In lower case, such as "set", "hset" or "lpop".</summary>
    public required string Operation { get; init; }

    public int Database { get; init; }

    /// <summary>Empty for an operation on a database or a function library.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Without the key. Numbers are decimal text.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Arguments { get; init; } = [];

    /// <summary>When the write was made. Null in the initial copy.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The next change belongs to the same atomic write.</summary>
    public bool HasMore { get; init; }

    /// <summary>
    /// The table or collection. Null for a "flush" of all that the slot follows, and for the documents of a bucket without collections.
    /// </summary>
    public string? Table { get; init; }

    /// <summary>The row before an "update" or "delete".</summary>
    public FeedRow? OldRow { get; init; }

    /// <summary>The row after an "insert" or "update". An update may change the primary key.</summary>
    public FeedRow? NewRow { get; init; }

    /// <summary>The whole document before an "update" or "delete", as BSON. Otherwise empty.</summary>
    public ReadOnlyMemory<byte> OldDocument { get; init; }

    /// <summary>The whole document after an "insert" or "update", as BSON. Otherwise empty.</summary>
    public ReadOnlyMemory<byte> NewDocument { get; init; }

    /// <summary>The CREATE, ALTER or DROP statement of a "schema".</summary>
    public string? Sql { get; init; }

    /// <summary>
    /// Why a "flush" discards rows or documents. Nothing is left after "drop". A copy follows "start", "import", "schema", "too-large"
    /// and "unlisted".
    /// </summary>
    public string? Reason { get; init; }

    /// <inheritdoc cref="FeedClientOptions.KeepsLines"/>
    internal string? Line { get; init; }

    /// <summary>Whether this is a "flush" that deletes that key of its database. Each shard flushes its own keys.</summary>
    public bool Flushes(ReadOnlySpan<byte> key) => Operation == "flush" && Reason is null && HashSlotOf(key) is var slot
        && slot >= int.Parse(Arguments[0].Span, CultureInfo.InvariantCulture)
        && slot <= int.Parse(Arguments[1].Span, CultureInfo.InvariantCulture);

    /// <summary>The operation, the key and the arguments, read as UTF-8. For a database, the operation, the table and the rows.</summary>
    public override string ToString() => (Table ?? Reason) is not null
        ? string.Join(' ', new[] { Operation, Table, Reason, Sql, $"{OldRow}{(OldRow is null || NewRow is null ? "" : " -> ")}{NewRow}" }
            .Where(static word => !string.IsNullOrEmpty(word)))
        : string.Join(' ', Arguments.Prepend(Key).Select(static word => Encoding.UTF8.GetString(word.Span)).Prepend(Operation));

    /// <summary>As CLUSTER KEYSLOT.</summary>
    private static int HashSlotOf(ReadOnlySpan<byte> key)
    {
        int open = key.IndexOf((byte)'{') + 1;
        if (open > 0 && key[open..].IndexOf((byte)'}') is > 0 and var length) key = key.Slice(open, length);
        int crc = 0;
        foreach (byte next in key)
        {
            crc ^= next << 8;
            for (int bit = 0; bit < 8; bit++) crc = (crc << 1) ^ ((crc & 0x8000) == 0 ? 0 : 0x11021);
        }

        return crc % 16384;
    }
}
