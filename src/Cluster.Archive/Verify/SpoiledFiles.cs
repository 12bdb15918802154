using System.Collections.Concurrent;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>
/// The listed objects that this process knows to have the wrong bytes. The archiver treats them as missing. An entry ends when its object
/// is deleted or written again. Thread-safe.
/// </summary>
internal sealed class SpoiledFiles
{
    private readonly ConcurrentDictionary<StoredObject, string> _reasons = [];

    public void Add(StoredObject item, string reason) => _reasons[item] = reason;

    public bool Has(StoredObject item) => _reasons.ContainsKey(item);

    /// <summary>Those of a listing of the whole archive, by their names in it. The others are forgotten.</summary>
    public List<(string Name, string Reason)> Review(IReadOnlyDictionary<string, StoredObject> listed, string root)
    {
        foreach (var item in _reasons.Keys.Where(item => listed.GetValueOrDefault(item.Name[root.Length..]) != item))
            _reasons.TryRemove(item, out _);
        return [.. _reasons.Select(entry => (entry.Key.Name[root.Length..], entry.Value))];
    }
}
