namespace Cluster.Buckets.Client;

/// <summary>The nodes that a client was given, and the one that it uses. It never learns others, which would get its password.</summary>
internal sealed class NodeRing
{
    private const long AvoidMillis = 10_000;

    private readonly Uri[] _urls;
    private readonly long[] _avoidUntil;
    private int _current;

    public NodeRing(string nodes, string name)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        if (name is not { Length: > 0 and <= 64 } || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
            throw new ArgumentException("Expected 1 to 64 letters, digits, hyphens or underscores.", nameof(name));
        string path = $"/api/buckets/{name}/";
        _urls = Array.ConvertAll(nodes.Split(',', StringSplitOptions.TrimEntries), node =>
            Uri.TryCreate($"{(node.Contains("://") ? "" : "http://")}{node.TrimEnd('/')}{path}", UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
                ? url
                : throw new ArgumentException(
                    "Expected HOST:HTTP-PORT or https://HOST:HTTP-PORT, with commas between and without credentials.", nameof(nodes)));
        _avoidUntil = new long[_urls.Length];
    }

    public int Current => Volatile.Read(ref _current);

    public Uri this[int node] => _urls[node];

    public void Failed(int node)
    {
        _avoidUntil[node] = Environment.TickCount64 + AvoidMillis;
        Interlocked.CompareExchange(ref _current, (node + 1) % _urls.Length, node);
    }

    /// <summary>The node has passed a write on. Another may be the leader itself.</summary>
    public void Forwarded(int node)
    {
        int next = (node + 1) % _urls.Length;
        while (next != node && _avoidUntil[next] > Environment.TickCount64) next = (next + 1) % _urls.Length;
        Interlocked.CompareExchange(ref _current, next, node);
    }
}
