using System.Buffers.Binary;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// A time zone as the list of its offsets (docs/formats/sql-session.md). A name would need the same zone files on both machines.
/// The server uses it too.
/// </summary>
internal static class ZoneTable
{
    /// <summary>SQLite maps all dates into the years 1970 to 2037 before it asks for an offset.</summary>
    private const int LastSecond = 2_147_385_600;

    /// <summary>No zone has kept an offset for less.</summary>
    private const int StepSeconds = 6 * 86_400;
    private const int EntryBytes = 8;

    /// <summary>What 'localtime' means to SQLite in this process.</summary>
    public static byte[] Local => field ??= Measure();

    public static int OffsetAt(ReadOnlySpan<byte> table, long second)
    {
        int offset = 0;
        for (; table.Length >= EntryBytes && BinaryPrimitives.ReadInt32LittleEndian(table) <= second; table = table[EntryBytes..])
            offset = BinaryPrimitives.ReadInt32LittleEndian(table[sizeof(int)..]);
        return offset;
    }

    private static byte[] Measure()
    {
        sqlite3_open(":memory:", out var opened);
        using var db = opened;
        sqlite3_prepare_v2(db, "SELECT strftime('%s', ?1, 'unixepoch', 'localtime') - ?1", out var prepared);
        using var query = prepared;
        using var table = new MemoryStream();
        using var entries = new BinaryWriter(table);
        for (long known = -1, offset = 0; known < LastSecond;)
        {
            long next = Math.Min(known + StepSeconds, LastSecond);
            if (Ask(next) != offset)
            {
                for (long middle; (middle = known + ((next - known) / 2)) > known;)
                    (known, next) = Ask(middle) == offset ? (middle, next) : (known, middle);
                offset = Ask(next);
                entries.Write((int)next);
                entries.Write((int)offset);
            }

            known = next;
        }

        return table.ToArray();

        // Windows has no local time before 1970.
        long Ask(long second)
        {
            sqlite3_reset(query);
            sqlite3_bind_int64(query, 1, Math.Max(second, 86_400));
            return sqlite3_step(query) == SQLITE_ROW
                ? sqlite3_column_int64(query, 0)
                : throw new IOException($"SQLite cannot tell the local time: {sqlite3_errmsg(db).utf8_to_string()}");
        }
    }
}
