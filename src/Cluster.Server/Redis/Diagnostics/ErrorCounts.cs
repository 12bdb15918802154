using System.Text;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>Error replies by their code, for INFO errorstats. Thread-safe.</summary>
internal sealed class ErrorCounts
{
    /// <summary>Scripts can make up codes. Those past these limits count only in the total.</summary>
    private const int CodesMax = 128, CodeBytesMax = 32;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _counts = new(StringComparer.Ordinal);

    public long Total { get; private set; }

    public KeyValuePair<string, long>[] ByCode()
    {
        lock (_lock) return [.. _counts.OrderBy(entry => entry.Key, StringComparer.Ordinal)];
    }

    /// <param name="error">Without the leading '-'.</param>
    public void Count(ReadOnlySpan<byte> error)
    {
        int end = error[..Math.Min(error.Length, CodeBytesMax)].IndexOf((byte)' ');
        var code = end > 0 && !error[..end].ContainsAnyExceptInRange((byte)'A', (byte)'z') ? error[..end] : "ERR"u8;
        Span<char> text = stackalloc char[code.Length];
        Encoding.ASCII.GetChars(code, text);
        lock (_lock)
        {
            Total++;
            var lookup = _counts.GetAlternateLookup<ReadOnlySpan<char>>();
            if (lookup.TryGetValue(text, out long count) || _counts.Count < CodesMax) lookup[text] = count + 1;
        }
    }

    public void Reset()
    {
        lock (_lock)
        {
            _counts.Clear();
            Total = 0;
        }
    }
}
