using Cluster.Platform.Memory;
using Cluster.Sqlite.Client;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The rows of one statement, in the buffer of its call.</summary>
internal readonly record struct RowRange(long Start, long End);

/// <param name="Json">Begins with an object, which lacks the txid.</param>
/// <param name="Txid">Null if the results are provisional, or no SQL has run.</param>
internal sealed record SqlReply(ReadOnlyMemory<byte> Json, long? Txid) : IDisposable
{
    /// <summary>The parts of <see cref="Rows"/> that a large reply lacks, each with its place.</summary>
    public IReadOnlyList<(int At, RowRange Range)> Gaps { get; init; } = [];

    public RowBuffer? Rows { get; init; }

    public long Length => Json.Length + Gaps.Sum(gap => gap.Range.End - gap.Range.Start);

    /// <summary>A buffer stays in memory as long as an ordinary reply would, and the node has room.</summary>
    public static RowBuffer NewBuffer(string folder, MemoryLease memory) =>
        new(folder, bytes => bytes <= MemoryBudget.Scale(32 << 20) && memory.TryCover(2 * bytes));

    /// <summary>All that follows the first brace. A piece is valid until the next one.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces()
    {
        byte[]? buffer = null;
        int done = 1;
        foreach (var (place, (start, end)) in Gaps.Append((Json.Length, default)))
        {
            while (done < place) yield return Json[done..(done = Math.Min(place, done + RowBuffer.PieceBytes))];
            for (long at = start; at < end; at += RowBuffer.PieceBytes)
            {
                var piece = (buffer ??= new byte[RowBuffer.PieceBytes]).AsMemory(0, (int)Math.Min(RowBuffer.PieceBytes, end - at));
                Rows!.Read(at, piece.Span);
                yield return piece;
            }
        }
    }

    public void Dispose() => Rows?.Dispose();
}
