namespace Cluster.Storage.Keys;

/// <summary>
/// Random access to a stored value, without buffering it; see <see cref="ShardStore.OpenValue"/>. The key is verified once and the file
/// stays pinned. Any thread, one at a time. Blocks on the disk.
/// </summary>
public sealed class ValueStream : IDisposable
{
    private readonly ValuePin _pin;
    private readonly int _start;

    internal ValueStream(ValuePin pin, int start, int length)
    {
        _pin = pin;
        _start = start;
        Length = length;
    }

    public int Length { get; }

    /// <summary>
    /// Copies as many bytes as fit, starting at <paramref name="offset"/>, and returns their number; 0 at the end. Throws
    /// <see cref="ValueGoneException"/> if the value was uncommitted and has since been truncated.
    /// </summary>
    public int Read(int offset, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var count = Math.Min(destination.Length, Math.Max(0, Length - offset));
        if (count > 0 && !_pin.TryRead(_start + offset, destination[..count]))
            throw new ValueGoneException();
        return count;
    }

    public void Dispose() => _pin.Dispose();
}
