using ClusterConnections;

namespace Cluster.Buckets.Client;

/// <summary>The URLs of one bucket on the nodes that a client was given.</summary>
internal static class BucketAddresses
{
    public static NodeRing Parse(string nodes, string name)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        StoreName.Check(name);
        string path = $"/api/buckets/{name}/";
        return new(Array.ConvertAll(nodes.Split(',', StringSplitOptions.TrimEntries), node =>
            Uri.TryCreate($"{(node.Contains("://") ? "" : "http://")}{node.TrimEnd('/')}{path}", UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" }
                ? url
                : throw new ArgumentException(
                    "Expected HOST:HTTP-PORT or https://HOST:HTTP-PORT, with commas between and without credentials.", nameof(nodes))));
    }
}
