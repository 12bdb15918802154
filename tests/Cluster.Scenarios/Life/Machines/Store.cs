using System.Collections.Concurrent;
using System.Net;
using Cluster.TestSupport.ObjectStores;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>An S3 server that all machines reach. Its keys have rights and can be revoked. All have the same secret. Thread-safe.</summary>
internal sealed class Store : IDisposable
{
    public const string KeyVariable = "AWS_ACCESS_KEY_ID", Secret = S3Server.Key;

    /// <summary>The keys of others than the cluster's nodes. A process without one of its own has the server's key.</summary>
    public const string ReadersKey = "reader", NeighboursKey = "neighbour";

    public const string Put = "PUT", Delete = "DELETE";

    private const string NodePrefix = "nodes-";

    private readonly S3Server _server = new();
    private readonly S3Proxy _gate;

    /// <summary>The valid keys, each with the methods that it is denied.</summary>
    private readonly ConcurrentDictionary<string, string[]> _keys =
        new() { [S3Server.Key] = [], [NeighboursKey] = [], [ReadersKey] = [Put, Delete] };

    private int _issued, _uploads;

    public Store(string address)
    {
        _gate = new S3Proxy(_server.Endpoint, IPAddress.Parse(address)) { Permits = Permits };
        KeyInUse = Issue();
    }

    /// <summary>The key of the last upload of a node.</summary>
    public string KeyInUse { get; private set; }

    /// <summary>How many uploads of nodes it has admitted.</summary>
    public int Uploads => Volatile.Read(ref _uploads);

    public string[] KeysOfNodes => [.. _keys.Keys.Where(IsOfNodes)];

    public string UrlOf(string prefix, string bucket = S3Server.Bucket) =>
        $"s3://{bucket}/{prefix}?endpoint=http://{_gate.Endpoint.Authority}&region=us-east-1";

    /// <summary>Makes a key for the nodes.</summary>
    public string Issue(params string[] denied)
    {
        string key = $"{NodePrefix}{Interlocked.Increment(ref _issued)}";
        _keys[key] = denied;
        _gate.AccessKeys = [.. _keys.Keys];
        return key;
    }

    public void Revoke(string key)
    {
        _keys.TryRemove(key, out _);
        _gate.AccessKeys = [.. _keys.Keys];
    }

    public string[] DeniedTo(string key) => _keys.GetValueOrDefault(key, []);

    public void Dispose()
    {
        _gate.Dispose();
        _server.Dispose();
    }

    private static bool IsOfNodes(string key) => key.StartsWith(NodePrefix, StringComparison.Ordinal);

    private bool Permits(string key, string method, string url)
    {
        // Several objects are deleted by one POST, and an upload in parts begins and ends with one.
        if (method == "POST") method = url.Contains("?delete", StringComparison.Ordinal) ? Delete : Put;
        if (DeniedTo(key).Contains(method)) return false;
        if (method != Put || !IsOfNodes(key)) return true;
        KeyInUse = key;
        Interlocked.Increment(ref _uploads);
        return true;
    }
}
