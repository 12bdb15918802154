using Cluster.Commands.Keys;
using Cluster.Shards.Batches;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Resharding;

/// <summary>The values are on the wire: append only.</summary>
internal enum MoveStep : byte
{
    /// <summary>Takes the mark if <see cref="MarkRules"/> allow it, together with the body's key operations or slots.</summary>
    Mark = 1,

    /// <summary>Returns the key operations of committed records.</summary>
    ReadLog = 2,

    /// <summary>Returns committed keys as puts.</summary>
    Scan = 3,

    /// <summary>Asks a child whether the archive has its log, and whether all its voters have the copy.</summary>
    AskArchive = 4,

    /// <summary>Like <see cref="Mark"/>, but the child leaves out the keys and pages that it has. Only if moves resume.</summary>
    AddMissing = 5,

    /// <summary>Returns any <see cref="CopyPositions"/> as a scan would, and the shard's history as the number. Likewise.</summary>
    ReadPositions = 6,
}

/// <summary>
/// What a scan returns next. The directories are the usual databases, then each higher one with keys as its negated number, and then the
/// system keys and the pages.
/// </summary>
/// <param name="Epoch">Names the store that gave the position. Another one starts the directory again.</param>
internal readonly record struct CopyCursor(int Directory, uint Position = 0, ulong Epoch = 0)
{
    public const int SystemKeys = Databases.Usual, Pages = SystemKeys + 1, End = Pages + 1;

    /// <summary>Null for the directories of hidden keys.</summary>
    public int? Database => Directory < SystemKeys ? Math.Abs(Directory) : null;

    public static CopyCursor Read(ref WireReader from) => new(from.I32(), (uint)from.I32(), from.U64());

    public void Write(WireWriter to)
    {
        to.I32(Directory);
        to.I32((int)Position);
        to.U64(Epoch);
    }
}

/// <summary>A driver's command to one shard (docs/formats/move.md). Repeating it does no harm, however late.</summary>
/// <param name="Lsn">The last record that the driver has read from this parent, or that the archive must have of this child.</param>
/// <param name="BytesMax">A reply ends with the record or key that passes this.</param>
internal sealed record MoveRequest(
    MoveStep Step, MoveMark Mark = default, long Lsn = 0, CopyCursor Cursor = default, int BytesMax = 0,
    ReadOnlyMemory<byte> Body = default)
{
    /// <summary>The body is valid while the batch is held.</summary>
    public static MoveRequest Of(CommandBatch batch)
    {
        var from = new WireReader(batch.Arguments.Bytes.Memory);
        return new((MoveStep)from.U8(), MoveMark.Read(from.Bytes().Span), from.I64(), CopyCursor.Read(ref from), from.I32(), from.Bytes());
    }

    public void AddTo(CommandBatch batch)
    {
        using var to = new WireWriter(Body.Length + 128);
        to.U8((byte)Step);
        to.Bytes(Mark.ToValue());
        to.I64(Lsn);
        Cursor.Write(to);
        to.I32(BytesMax);
        to.Bytes(Body.Span);
        batch.Add(CommandKind.Move, value: to.Written);
    }
}

/// <param name="Mark">The shard's mark after the request.</param>
/// <param name="Lsn">After a mark, the end of the log. After a read, the commit. For AskArchive, 1 if a voter lacks the copy.</param>
/// <param name="Number">After a mark, the keys of all databases. After ReadLog, the last record read. For AskArchive, 1 if it has.</param>
/// <param name="Objection">Why a parent's clients would suffer from the move, or empty.</param>
/// <param name="Body">For AddMissing, how many bytes were left out.</param>
internal sealed record MoveReply(
    MoveMark Mark, long Lsn, long Number, CopyCursor Cursor = default, string Objection = "", ReadOnlyMemory<byte> Body = default)
{
    public static MoveReply Of(ReadOnlyMemory<byte> bytes)
    {
        var from = new WireReader(bytes);
        return new(MoveMark.Read(from.Bytes().Span), from.I64(), from.I64(), CopyCursor.Read(ref from), from.Text(), from.Bytes());
    }

    public void SetIn(CommandBatch batch)
    {
        using var to = new WireWriter(Body.Length + 128);
        to.Bytes(Mark.ToValue());
        to.I64(Lsn);
        to.I64(Number);
        Cursor.Write(to);
        to.Text(Objection);
        to.Bytes(Body.Span);
        batch.Replies.SetBulk(0, to.Written);
    }
}
