namespace Cluster.Commands;

/// <summary>The beginnings of a few keys that a <see cref="Tree"/> will soon be searched for.</summary>
internal sealed class ExpectedKeys
{
    /// <summary>The pages of more would leave the processor's cache before they are used.</summary>
    public const int CountMax = 16;

    private const int KeyBytesMax = 64;

    private readonly byte[] _bytes = new byte[CountMax * KeyBytesMax];
    private readonly int[] _lengths = new int[CountMax];

    public int Count { get; private set; }

    public ReadOnlySpan<byte> this[int index] => _bytes.AsSpan(index * KeyBytesMax, _lengths[index]);

    public void Clear() => Count = 0;

    public void Add(ReadOnlySpan<byte> key)
    {
        _lengths[Count] = Math.Min(key.Length, KeyBytesMax);
        key[.._lengths[Count]].CopyTo(_bytes.AsSpan(Count * KeyBytesMax));
        Count++;
    }
}
