using System.Collections.Concurrent;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>
/// The listed objects that this process knows to have the wrong bytes. The archiver treats them as missing. An entry ends when its object
/// is deleted or written again. What another node or a test restore reports is only a suspect until this process has read it, because the
/// object may have been put back since. Names are those below the root. Thread-safe.
/// </summary>
internal sealed class SpoiledFiles
{
    private readonly ConcurrentDictionary<StoredObject, (string Name, string Reason)> _spoiled = [];
    private readonly ConcurrentDictionary<string, bool> _suspects = new(StringComparer.Ordinal);

    /// <summary>Each suspect is read once.</summary>
    private readonly ConcurrentDictionary<StoredObject, string> _examined = [];

    /// <summary>Of the suspects too.</summary>
    public List<string> Names =>
        [.. _suspects.Keys.Union(_spoiled.Values.Select(static entry => entry.Name)).Order(StringComparer.Ordinal)];

    public void Add(string name, StoredObject item, string reason) => _spoiled[item] = (name, reason);

    public bool Has(StoredObject item) => _spoiled.ContainsKey(item);

    public void Suspect(IEnumerable<string> names)
    {
        foreach (var name in names)
            _suspects[name] = true;
    }

    public void Examined(string name, StoredObject item)
    {
        _examined[item] = name;
        _suspects.TryRemove(name, out _);
    }

    /// <summary>The suspects in a listing of the whole archive that are still to be read. The others are forgotten.</summary>
    public List<string> Suspects(IReadOnlyDictionary<string, StoredObject> listed)
    {
        foreach (var name in _suspects.Keys)
        {
            if (!listed.TryGetValue(name, out var item) || Has(item) || _examined.ContainsKey(item))
                _suspects.TryRemove(name, out _);
        }

        return [.. _suspects.Keys];
    }

    /// <summary>The spoiled objects in a listing of the whole archive. The others are forgotten.</summary>
    public List<(string Name, string Reason)> Review(IReadOnlyDictionary<string, StoredObject> listed)
    {
        foreach (var (item, _) in _examined.Where(entry => listed.GetValueOrDefault(entry.Value) != entry.Key))
            _examined.TryRemove(item, out _);
        foreach (var (item, _) in _spoiled.Where(entry => listed.GetValueOrDefault(entry.Value.Name) != entry.Key))
            _spoiled.TryRemove(item, out _);
        return [.. _spoiled.Values];
    }
}
