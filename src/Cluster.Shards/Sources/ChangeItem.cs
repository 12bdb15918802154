using Cluster.Commands.Protocol;

namespace Cluster.Shards.Sources;

/// <summary>The values are on disk: append only.</summary>
internal enum ChangeCode : byte
{
    /// <summary>A transaction begins. In a piece, the first field has its <see cref="TransactionPlace"/>.</summary>
    Begin = 1,

    /// <summary>The name and the columns of the table that the following items are about.</summary>
    Table = 2,

    /// <summary>A row or document before and after. One that does not exist is empty.</summary>
    Change = 3,

    /// <summary>The statement that has changed the table's schema.</summary>
    Schema = 4,

    /// <summary>All rows of the table are gone.</summary>
    Drop = 5,

    /// <summary>The list lacks changes of the table with that name. The second field is the cause.</summary>
    Unlisted = 6,

    /// <summary>All rows of all tables are gone or replaced. The second field is the cause.</summary>
    Flush = 7,
}

/// <summary>Why a consumer must discard what it has. The values are on disk and in cursors: append only.</summary>
internal enum FlushCause : byte
{
    Start = 0,
    Import = 1,
    Schema = 2,
    TooLarge = 3,

    /// <summary>The writer did not know the slot yet, or could not tell the changes.</summary>
    Unlisted = 4,

    /// <summary>No copy follows, because nothing is left.</summary>
    Drop = 5,
}

/// <summary>One item of a change list (docs/formats/change-list.md): a code and two fields.</summary>
internal readonly ref struct ChangeItem(ChangeCode code, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
{
    public ChangeCode Code { get; } = code;

    public ReadOnlySpan<byte> First { get; } = first;

    public ReadOnlySpan<byte> Second { get; } = second;

    public FlushCause Cause => (FlushCause)Second[0];

    /// <summary>Moves the offset past the item.</summary>
    public static ChangeItem Read(ReadOnlySpan<byte> items, scoped ref int at)
    {
        var code = (ChangeCode)items[at++];
        var first = ReadField(items, ref at);
        return new(code, first, ReadField(items, ref at));
    }

    public static ReadOnlySpan<byte> ReadField(ReadOnlySpan<byte> bytes, scoped ref int at)
    {
        int length = (int)Varint.Read(bytes, ref at);
        at += length;
        return bytes.Slice(at - length, length);
    }

    public static void WriteField(ByteBuffer to, ReadOnlySpan<byte> field)
    {
        to.AppendVarint(field.Length);
        to.Append(field);
    }

    public static void Write(ByteBuffer to, ChangeCode code, ReadOnlySpan<byte> first = default, ReadOnlySpan<byte> second = default)
    {
        to.Append((byte)code);
        WriteField(to, first);
        WriteField(to, second);
    }

    public void WriteTo(ByteBuffer to) => Write(to, Code, First, Second);
}

/// <summary>Where a transaction lies.</summary>
/// <param name="Time">That of its record, in µs since 1970.</param>
/// <param name="Entry">The position of the page log after its entry. 0 for the deletion of the log.</param>
internal readonly record struct TransactionPlace(long Time, long Lsn, long Entry)
{
    public static TransactionPlace Read(ReadOnlySpan<byte> field)
    {
        int at = 0;
        return new(Varint.Read(field, ref at), Varint.Read(field, ref at), Varint.Read(field, ref at));
    }

    public void Write(ByteBuffer to)
    {
        foreach (long number in (ReadOnlySpan<long>)[Time, Lsn, Entry]) to.AppendVarint(number);
    }
}
