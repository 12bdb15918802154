namespace Cluster.Server.Redis.Protocol;

/// <summary>Input limits. A client that exceeds one gets a protocol error and is disconnected.</summary>
internal static class RespLimits
{
    /// <summary>One bulk string; also the limit of a value.</summary>
    public const int BulkBytesMax = 64 * 1024 * 1024;

    /// <summary>One whole command, all arguments and headers: a record (128 MiB) has to hold it.</summary>
    public const int CommandBytesMax = 120 * 1024 * 1024;

    /// <summary>As in Redis.</summary>
    public const int ArgumentsMax = 1024 * 1024;

    /// <summary>As in Redis.</summary>
    public const int InlineBytesMax = 64 * 1024;

    /// <summary>
    /// The command size limit before authentication, so that anonymous clients cannot fill the memory. AUTH and HELLO need far less.
    /// </summary>
    public const int UnknownCommandBytesMax = 16 * 1024;

    /// <summary>The memory per key in addition to its bytes: its entries in the round and in a batch.</summary>
    public const int KeyOverheadBytes = 64;

    /// <summary>A valid header has a sign and at most ten digits.</summary>
    public const int HeaderBytesMax = 32;
}
