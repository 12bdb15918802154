using Cluster.Commands.Protocol;
using Cluster.Shards.Sources;
using Cluster.Sqlite.Capture;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>Takes the images of rows from SQLite. A row has the same bytes whether it comes from the hook or from a query.</summary>
internal static unsafe class RowImages
{
    private static readonly delegate* unmanaged<nint, int, nint*, int> OldValue =
        (delegate* unmanaged<nint, int, nint*, int>)SqliteConnection.Export("sqlite3_preupdate_old");

    private static readonly delegate* unmanaged<nint, int, nint*, int> NewValue =
        (delegate* unmanaged<nint, int, nint*, int>)SqliteConnection.Export("sqlite3_preupdate_new");

    private static readonly delegate* unmanaged<nint, int, nint> ColumnValue =
        (delegate* unmanaged<nint, int, nint>)SqliteConnection.Export("sqlite3_column_value");

    private static readonly delegate* unmanaged<nint, int> TypeOf =
        (delegate* unmanaged<nint, int>)SqliteConnection.Export("sqlite3_value_type");

    private static readonly delegate* unmanaged<nint, long> IntegerOf =
        (delegate* unmanaged<nint, long>)SqliteConnection.Export("sqlite3_value_int64");

    private static readonly delegate* unmanaged<nint, double> RealOf =
        (delegate* unmanaged<nint, double>)SqliteConnection.Export("sqlite3_value_double");

    private static readonly delegate* unmanaged<nint, byte*> TextOf =
        (delegate* unmanaged<nint, byte*>)SqliteConnection.Export("sqlite3_value_text");

    private static readonly delegate* unmanaged<nint, byte*> BlobOf =
        (delegate* unmanaged<nint, byte*>)SqliteConnection.Export("sqlite3_value_blob");

    private static readonly delegate* unmanaged<nint, int> LengthOf =
        (delegate* unmanaged<nint, int>)SqliteConnection.Export("sqlite3_value_bytes");

    /// <summary>SQLite's one constant NULL, which it returns where it has no value.</summary>
    private static readonly nint NoValue = ColumnValue(0, 0);

    /// <summary>
    /// Only inside the pre-update hook. False if the hook lacks a default. That happens when INSERT … SELECT * copies the stored bytes of
    /// a row that is older than one of its columns.
    /// </summary>
    public static bool TryAppendChanging(ByteBuffer to, nint db, RowTable table, bool isNew)
    {
        foreach (var column in table.Columns)
        {
            nint value;
            int code = isNew ? NewValue(db, column.Index, &value) : OldValue(db, column.Index, &value);
            if (code != SQLITE_OK) throw new SqliteException(table.Name, code, $"the hook has no value for {column.Name}");
            if (value == NoValue && column.HasDefault) return false;
            Append(to, value, column.IsReal);
        }

        return true;
    }

    /// <param name="row">Of <see cref="RowTable.Select"/>.</param>
    public static void AppendSelected(ByteBuffer to, sqlite3_stmt row, RowTable table)
    {
        for (int i = 0; i < table.Columns.Length; i++) Append(to, ColumnValue(row.DangerousGetHandle(), i), table.Columns[i].IsReal);
    }

    private static void Append(ByteBuffer to, nint value, bool isReal)
    {
        int type = TypeOf(value);
        if (type == SQLITE_INTEGER && !isReal) RowValue.WriteInteger(to, IntegerOf(value));
        else if (type is SQLITE_INTEGER or SQLITE_FLOAT) RowValue.WriteReal(to, RealOf(value));
        else to.Append((byte)type);
        if (type is not (SQLITE_TEXT or SQLITE_BLOB)) return;

        // In this order, because the first call may convert the value.
        byte* bytes = type == SQLITE_TEXT ? TextOf(value) : BlobOf(value);
        int length = LengthOf(value);
        if (bytes is null && (type == SQLITE_TEXT || length > 0)) throw new SqliteException("a row", SQLITE_NOMEM, "out of memory");
        ChangeItem.WriteField(to, new(bytes, length));
    }
}
