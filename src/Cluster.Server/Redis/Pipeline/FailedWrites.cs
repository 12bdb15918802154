using System.Text;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>Counts the writes that the cluster could not serve. Mistakes of the client and redirections are left out. Any thread.</summary>
internal sealed class FailedWrites
{
    private static readonly string[] Codes = ["CLUSTERDOWN", "LOADING", "MISCONF", "NOREPLICAS", "OOM", "TRYAGAIN"];

    private readonly long[] _refused = new long[Codes.Length];
    private long _unknown;

    public IEnumerable<(string Code, long Count)> Refused => Codes.Select((code, i) => (code, Volatile.Read(ref _refused[i])));

    public long Unknown => Volatile.Read(ref _unknown);

    /// <param name="error">The reply to a write, without the leading '-', or only its code.</param>
    public void Count(ReadOnlySpan<byte> error)
    {
        var code = error.IndexOf((byte)' ') is >= 0 and var end ? error[..end] : error;
        if (code.SequenceEqual("UNKNOWN"u8)) Interlocked.Increment(ref _unknown);
        for (int i = 0; i < Codes.Length; i++)
            if (Ascii.Equals(code, Codes[i])) Interlocked.Increment(ref _refused[i]);
    }
}
