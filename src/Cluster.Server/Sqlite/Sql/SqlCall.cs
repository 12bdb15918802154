using Cluster.Server.Users;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Whom a stream belongs to. A user who loses the right to write also loses the streams that had it.</summary>
internal readonly record struct SqlUser(string Name, bool MayWrite);

/// <summary>One attempt at an HTTP request, under one lease.</summary>
/// <param name="Route">Below the database's URL.</param>
internal sealed record SqlCall(Guid Id, SqlUser User, ReadOnlyMemory<byte> Body, string Route = SqlCall.Pipeline)
{
    public const string Pipeline2 = "v2/pipeline", Pipeline = "v3/pipeline", Cursor = "v3/cursor";

    /// <summary>It has no body. It asks the writer to end the earlier call with this id, whose reply was lost.</summary>
    public bool Settles { get; init; }

    public bool IsCursor => Route == Cursor;
}

/// <summary>A call has failed as a whole, and its stream is gone. Unless the outcome is unknown, it has committed nothing.</summary>
internal sealed class SqlCallException(int status, string message) : Exception(message)
{
    public const int Expired = Status409Conflict, NotCommitted = Status503ServiceUnavailable, Unknown = Status504GatewayTimeout;

    /// <summary>Not a 5xx, which clients repeat or take for an unknown outcome.</summary>
    public const int Damaged = Status422UnprocessableEntity;

    /// <summary>Only between nodes: the call has to go to the next lease.</summary>
    public const int NotWriter = Status421MisdirectedRequest;

    public int Status => status;

    public string Code => status switch
    {
        Expired => "STREAM_EXPIRED",
        NotCommitted or NotWriter => "NOT_COMMITTED",
        Unknown => "OUTCOME_UNKNOWN",
        Damaged => "DATABASE_DAMAGED",
        Status404NotFound => "DATABASE_NOT_FOUND",
        _ => "BAD_REQUEST",
    };
}
