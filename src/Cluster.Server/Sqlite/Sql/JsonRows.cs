using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text.Unicode;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Writes rows as Hrana's JSON. A large value goes in pieces, so it needs no memory.</summary>
internal static class JsonRows
{
    private const int RoomBytes = 64;

    public static void Write(sqlite3_stmt row, RowBuffer to, bool pads)
    {
        for (int i = 0, count = sqlite3_column_count(row); i < count; i++)
        {
            to.Write(i == 0 ? "[{\"type\":"u8 : "},{\"type\":"u8);
            switch (sqlite3_column_type(row, i))
            {
                case SQLITE_INTEGER:
                    to.Write("\"integer\",\"value\":\""u8);
                    WriteNumber(sqlite3_column_int64(row, i), to);
                    to.Write("\""u8);
                    break;
                case SQLITE_FLOAT:
                    double number = sqlite3_column_double(row, i);
                    to.Write("\"float\",\"value\":"u8);
                    if (double.IsFinite(number)) WriteNumber(number, to);
                    else to.Write(number > 0 ? "1e999"u8 : "-1e999"u8);
                    break;
                case SQLITE_TEXT:
                    var text = PackedRows.BytesOf(row, i);
                    WriteText(text, to);
                    if (!Utf8.IsValid(text)) WriteBase64(text, to, pads);
                    break;
                case SQLITE_BLOB:
                    to.Write("\"blob\""u8);
                    WriteBase64(PackedRows.BytesOf(row, i), to, pads);
                    break;
                default:
                    to.Write("\"null\""u8);
                    break;
            }
        }

        to.Write("}]"u8);
    }

    private static void WriteNumber<T>(T number, RowBuffer to)
        where T : IUtf8SpanFormattable
    {
        number.TryFormat(to.GetSpan(RoomBytes), out int length, default, CultureInfo.InvariantCulture);
        to.Advance(length);
    }

    private static void WriteText(ReadOnlySpan<byte> text, RowBuffer to)
    {
        to.Write("\"text\",\"value\":\""u8);
        for (int read; !text.IsEmpty; text = text[read..])
        {
            ResultBudget.JsonOptions.Encoder!.EncodeUtf8(text, to.GetSpan(RoomBytes), out read, out int written);
            to.Advance(written);
        }

        to.Write("\""u8);
    }

    private static void WriteBase64(ReadOnlySpan<byte> bytes, RowBuffer to, bool pads)
    {
        to.Write(",\"base64\":\""u8);
        for (int read; !bytes.IsEmpty; bytes = bytes[read..])
        {
            var room = to.GetSpan(RoomBytes);
            Base64.EncodeToUtf8(bytes, room, out read, out int written);
            to.Advance(pads ? written : room[..written].TrimEnd((byte)'=').Length);
        }

        to.Write("\""u8);
    }
}
