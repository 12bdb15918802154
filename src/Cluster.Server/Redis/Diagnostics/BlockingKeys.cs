using Cluster.Commands.Protocol;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>The keys of a connection's last blocking command, for INFO. It keeps hashes, so names cost no memory. Thread-safe.</summary>
internal sealed class BlockingKeys
{
    private const int KeptMax = 1024;

    private readonly Lock _lock = new();
    private readonly List<int> _hashes = [];
    private bool _endsWithKey;

    /// <summary>The keys for which the node's clients wait, and those whose deletion would end a wait.</summary>
    public static (int All, int EndingWithKey) Count(ClientRegistry clients)
    {
        HashSet<int> all = [], ending = [];
        foreach (var session in clients.All)
        {
            if (session is not { BlockingKeys: { } keys, Connection.Blocked.IsWaiting: true }) continue;
            lock (keys._lock)
            {
                all.UnionWith(keys._hashes);
                if (keys._endsWithKey) ending.UnionWith(keys._hashes);
            }
        }

        return (all.Count, ending.Count);
    }

    public void Clear()
    {
        lock (_lock)
        {
            _hashes.Clear();
            if (_hashes.Capacity > KeptMax) _hashes.Capacity = 0;
        }
    }

    public void Add(int database, CommandArguments arguments, List<int> keys)
    {
        lock (_lock)
        {
            _endsWithKey = arguments.Is(0, "XREADGROUP"u8);
            foreach (int key in keys) _hashes.Add(NameComparer.Instance.GetHashCode(arguments[key]) ^ database);
        }
    }
}
