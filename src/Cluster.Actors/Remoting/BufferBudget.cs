namespace Cluster.Actors.Remoting;

/// <summary>The memory that all connections of a transport may hold for large frames that are not complete. Any thread.</summary>
internal sealed class BufferBudget(int frameBytesMax)
{
    private long _freeBytes = Math.Max(128L << 20, 4L * frameBytesMax);

    public int FrameBytesMax { get; } = frameBytesMax;

    /// <summary>A negative number gives bytes back.</summary>
    /// <exception cref="InvalidDataException">There are not so many left.</exception>
    public void Take(int bytes)
    {
        if (Interlocked.Add(ref _freeBytes, -bytes) >= 0 || bytes <= 0) return;
        Interlocked.Add(ref _freeBytes, bytes);
        throw new InvalidDataException("too many large frames are arriving at once");
    }
}
