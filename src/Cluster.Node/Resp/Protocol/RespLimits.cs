namespace Cluster.Node.Resp;

/// <summary>What a client may send at most. Past a limit the connection gets one protocol error and is closed.</summary>
public static class RespLimits
{
    /// <summary>One bulk string; also the limit of a value.</summary>
    public const int BulkBytesMax = 64 * 1024 * 1024;

    /// <summary>One whole command, all arguments and headers: a record (128 MiB) has to hold it.</summary>
    public const int CommandBytesMax = 120 * 1024 * 1024;

    /// <summary>As in Redis.</summary>
    public const int ArgumentsMax = 1024 * 1024;

    /// <summary>As in Redis.</summary>
    public const int InlineBytesMax = 64 * 1024;

    /// <summary>One whole command of a client that still has to say a password: nobody may fill the memory without one. AUTH and HELLO are far below.</summary>
    public const int UnknownCommandBytesMax = 16 * 1024;

    /// <summary>What one key of a command counts for beside its bytes: its entries in the round and in a batch.</summary>
    public const int KeyOverheadBytes = 64;

    /// <summary>A header line is a sign and at most ten digits that make sense; anything longer is not one.</summary>
    public const int HeaderBytesMax = 32;
}
