using System.Buffers.Binary;
using Cluster.Commands.Protocol;
using Cluster.Shards.Sources;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>One value of a row's image (docs/formats/change-list.md).</summary>
internal readonly ref struct RowValue
{
    /// <summary>SQLITE_INTEGER, SQLITE_FLOAT, SQLITE_TEXT, SQLITE_BLOB or SQLITE_NULL.</summary>
    public int Type { get; private init; }

    public long Integer { get; private init; }

    public double Real { get; private init; }

    public ReadOnlySpan<byte> Bytes { get; private init; }

    /// <summary>Moves the offset past the value.</summary>
    public static RowValue Read(ReadOnlySpan<byte> image, scoped ref int at)
    {
        int type = image[at++];
        switch (type)
        {
            case SQLITE_INTEGER:
                long zigzag = Varint.Read(image, ref at);
                return new() { Type = type, Integer = (zigzag >>> 1) ^ -(zigzag & 1) };
            case SQLITE_FLOAT:
                at += sizeof(double);
                return new() { Type = type, Real = BinaryPrimitives.ReadDoubleLittleEndian(image[(at - sizeof(double))..]) };
            default:
                return new() { Type = type, Bytes = type == SQLITE_NULL ? default : ChangeItem.ReadField(image, ref at) };
        }
    }

    public static void WriteInteger(ByteBuffer to, long number)
    {
        to.Append(SQLITE_INTEGER);
        to.AppendVarint((number << 1) ^ (number >> 63));
    }

    public static void WriteReal(ByteBuffer to, double number)
    {
        to.Append(SQLITE_FLOAT);
        BinaryPrimitives.WriteDoubleLittleEndian(to.Reserve(sizeof(double)), number);
    }
}
