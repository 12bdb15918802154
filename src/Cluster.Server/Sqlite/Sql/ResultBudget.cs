using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cluster.Platform.Memory;
using Cluster.Server.Settings;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Holds the rows of one call, and counts its results against the limits of a reply and the node's memory.</summary>
internal sealed class ResultBudget(SqlCall call, bool isPacked, SqlLimits limits, string folder, MemoryLease memory)
{
    /// <summary>A byte is in its name or message, and in a buffer that doubles.</summary>
    private const int Copies = 4;

    /// <summary>The lease of the request's body covers an error of this length for each statement.</summary>
    private const int ShortMessageLength = 100;

    public static JsonWriterOptions JsonOptions { get; } = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>All but the rows.</summary>
    public long Bytes { get; set; }

    public RowBuffer Rows { get; } = SqlReply.NewBuffer(folder, memory);

    public bool IsPacked => isPacked;

    /// <summary>Base64 has its padding in Hrana 1 and 2 too.</summary>
    public bool AlwaysPads { get; init; }

    /// <exception cref="StatementException">There is no room for it.</exception>
    public void AddRow(sqlite3_stmt row, bool isFirst)
    {
        try
        {
            Write(row, isFirst);
        }
        catch (Exception e) when (e is RowBufferException or InsufficientMemoryException)
        {
            throw e is RowBufferException ? new StatementException(SQLITE_FULL, e.Message) : StatementException.NoMemory();
        }

        // A client reads the JSON of a pipeline as a whole.
        if (isPacked || call.IsCursor) Check(Rows.Length, limits.ResultBytes, "result-bytes");
        else Check(Bytes + Rows.Length, limits.ReplyBytes, "reply-bytes");
    }

    /// <summary>The error without its stack. Its message is cut if there is no room for it.</summary>
    public StatementException Admit(StatementException error)
    {
        long total = Bytes + error.Message.Length;
        bool fits = total <= limits.ReplyBytes && memory.TryCover(total * Copies);
        if (fits) Bytes = total;
        string message = fits ? error.Message : string.Concat(error.Message.EnumerateRunes().Take(ShortMessageLength));
        return new(error.ExtendedCode, message, error.Code) { IsUndone = error.IsUndone };
    }

    public void Add(long bytes)
    {
        Check(Bytes + bytes, limits.ReplyBytes, "reply-bytes");
        if (!memory.TryCover((Bytes + bytes) * Copies))
            throw new StatementException(SQLITE_NOMEM, "the node has no memory for this result right now");
        Bytes += bytes;
    }

    private static void Check(long bytes, long most, string key)
    {
        if (bytes <= most) return;
        throw new StatementException(
            SQLITE_TOOBIG, $"the reply exceeds cluster.sqlite.limits.{key} ({most}); read in pages", "RESPONSE_TOO_LARGE");
    }

    private void Write(sqlite3_stmt row, bool isFirst)
    {
        if (isPacked)
        {
            PackedRows.Write(row, Rows);
            return;
        }

        // libSQL's Go driver uses Hrana 2, and reads padded Base64 as NULL.
        Rows.Write(call.IsCursor ? "{\"type\":\"row\",\"row\":"u8 : isFirst ? ""u8 : ","u8);
        JsonRows.Write(row, Rows, pads: AlwaysPads || call.Route != SqlCall.Pipeline2);
        if (call.IsCursor) Rows.Write("}\n"u8);
    }
}
