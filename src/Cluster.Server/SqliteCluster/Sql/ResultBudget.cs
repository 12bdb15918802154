using System.Text.Encodings.Web;
using System.Text.Json;
using static SQLitePCL.raw;

namespace Cluster.Node.SqliteCluster;

/// <summary>Counts the results of one call against the limit of a reply and the node's memory.</summary>
internal sealed class ResultBudget(int bytesMax, MemoryLease memory)
{
    /// <summary>A byte is in its row, and in a buffer that doubles.</summary>
    private const int Copies = 4;

    public static JsonWriterOptions JsonOptions { get; } = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public long Bytes { get; set; }

    /// <exception cref="StatementException">There is no room for that much more.</exception>
    public void Expect(long bytes)
    {
        if (Bytes + bytes > bytesMax)
        {
            throw new StatementException(
                SQLITE_TOOBIG, $"the reply exceeds cluster.sqlite.limits.reply-bytes ({bytesMax}); read in pages", "RESPONSE_TOO_LARGE");
        }

        if (!memory.TryCover((Bytes + bytes) * Copies))
            throw new StatementException(SQLITE_NOMEM, "the node has no memory for this result right now; read in pages");
    }

    public void Add(long bytes)
    {
        Expect(bytes);
        Bytes += bytes;
    }
}
