using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Node.SqliteCluster;

/// <summary>Whom a stream belongs to. A user who loses the right to write also loses the streams that had it.</summary>
internal readonly record struct SqlUser(string Name, bool MayWrite);

/// <summary>One attempt at an HTTP request, under one lease.</summary>
internal sealed record SqlCall(Guid Id, SqlUser User, ReadOnlyMemory<byte> Body, bool IsCursor);

/// <param name="Json">Begins with an object, which lacks the txid.</param>
/// <param name="Txid">Null if the results are provisional, or no SQL has run.</param>
internal sealed record SqlReply(ReadOnlyMemory<byte> Json, long? Txid);

/// <summary>A call has failed as a whole, and its stream is gone. Unless the outcome is unknown, it has committed nothing.</summary>
internal sealed class SqlCallException(int status, string message) : Exception(message)
{
    public const int Expired = Status409Conflict, NotCommitted = Status503ServiceUnavailable, Unknown = Status504GatewayTimeout;

    /// <summary>Only between nodes: the call has to go to the next lease.</summary>
    public const int NotWriter = Status421MisdirectedRequest;

    public int Status => status;

    public string Code => status switch
    {
        Expired => "STREAM_EXPIRED",
        NotCommitted or NotWriter => "NOT_COMMITTED",
        Unknown => "OUTCOME_UNKNOWN",
        Status404NotFound => "DATABASE_NOT_FOUND",
        _ => "BAD_REQUEST",
    };
}
