using ClusterConnections;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>Counts the writes that the cluster could not serve. Mistakes of the client and redirections are left out. Any thread.</summary>
internal sealed class FailedWrites
{
    private static readonly RedisCode[] Codes =
        [RedisCode.ClusterDown, RedisCode.Loading, RedisCode.Misconf, RedisCode.NoReplicas, RedisCode.Oom, RedisCode.TryAgain];

    private readonly long[] _refused = new long[Codes.Length];
    private long _unknown;

    public IEnumerable<(string Code, long Count)> Refused =>
        Codes.Select((code, i) => (RedisError.WordOf(code), Volatile.Read(ref _refused[i])));

    public long Unknown => Volatile.Read(ref _unknown);

    /// <param name="error">The reply to a write, without the leading '-', or only its code.</param>
    public void Count(ReadOnlySpan<byte> error)
    {
        var code = RedisError.CodeOf(error);
        if (code == RedisCode.Unknown) Interlocked.Increment(ref _unknown);
        int index = Array.IndexOf(Codes, code);
        if (index >= 0) Interlocked.Increment(ref _refused[index]);
    }
}
