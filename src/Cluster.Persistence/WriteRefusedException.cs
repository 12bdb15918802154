namespace Cluster.Persistence;

/// <summary>A write was rejected before it reached the log. It is definitely not stored.</summary>
public sealed class WriteRefusedException : Exception
{
    public WriteRefusedException(string message)
        : base(message)
    {
    }

    public WriteRefusedException(string message, Exception? cause)
        : base(message, cause)
    {
    }
}
