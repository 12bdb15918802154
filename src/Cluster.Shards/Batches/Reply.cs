namespace Cluster.Shards.Batches;

/// <summary>Shape of a reply, independent of RESP's version. Values travel between nodes: append only.</summary>
internal enum ReplyKind : byte
{
    /// <summary>Not answered yet.</summary>
    None = 0,
    Ok = 1,
    Nil = 2,
    Integer = 3,

    /// <summary>Bytes, from <see cref="CommandBatch.ReplyBytes"/>.</summary>
    Bulk = 4,

    /// <summary>Error line without the leading '-' (`UNKNOWN outcome unknown, …`), from <see cref="CommandBatch.ReplyBytes"/>.</summary>
    Error = 5,

    /// <summary>
    /// Replies to the commands of a transaction: bytes for <see cref="BatchCodec.ReadReplies"/>, from
    /// <see cref="CommandBatch.ReplyBytes"/>.
    /// </summary>
    Array = 6,

    /// <summary>Not evaluated: it is submitted again. Only with a <see cref="ReplyAllowance"/>, under C29, or after a move.</summary>
    Deferred = 7,

    /// <summary>A data command's reply in RESP, from <see cref="CommandBatch.ReplyBytes"/>. The integer is 1 if it wrote.</summary>
    Resp = 8,
}

/// <summary>One reply. <see cref="Offset"/> and <see cref="Length"/> point into the batch's reply bytes.</summary>
internal struct Reply
{
    public ReplyKind Kind;
    public int Offset;
    public int Length;
    public long Integer;
}
