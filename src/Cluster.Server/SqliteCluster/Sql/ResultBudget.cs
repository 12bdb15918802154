using System.Text.Encodings.Web;
using System.Text.Json;
using static SQLitePCL.raw;

namespace Cluster.Node.SqliteCluster;

/// <summary>Counts the results of one call against the limit of a reply and the node's memory.</summary>
internal sealed class ResultBudget(int bytesMax, MemoryLease memory)
{
    /// <summary>A byte is in its row, and in a buffer that doubles.</summary>
    private const int Copies = 4;

    /// <summary>The lease of the request's body covers an error of this length for each statement.</summary>
    private const int ShortMessageLength = 100;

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

    /// <summary>The error without its stack. Its message is cut if there is no room for it.</summary>
    public StatementException Admit(StatementException error)
    {
        long total = Bytes + error.Message.Length;
        bool fits = total <= bytesMax && memory.TryCover(total * Copies);
        if (fits) Bytes = total;
        string message = fits ? error.Message : string.Concat(error.Message.EnumerateRunes().Take(ShortMessageLength));
        return new(error.ExtendedCode, message, error.Code);
    }

    public void Add(long bytes)
    {
        Expect(bytes);
        Bytes += bytes;
    }
}
