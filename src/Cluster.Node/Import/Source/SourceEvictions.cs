namespace Cluster.Node.Import.Source;

/// <summary>
/// Counts the keys that a source evicts while it is read. They are missing on both sides afterwards, so no comparison finds them.
/// The importer cannot tell whether its own connections or other clients have caused that.
/// </summary>
internal sealed class SourceEvictions(ImportLog log)
{
    private const string Counter = "evicted_keys";

    private readonly Dictionary<string, long> _lastSeen = [];
    private bool _isBlind;

    /// <summary>The sum of the masters' counters when the import began. Null if the source forbids INFO.</summary>
    public long? AtStart { get; private set; }

    public long Count { get; private set; }

    public void Observe(SourceNode[] masters)
    {
        if (!Array.TrueForAll(masters, master => master.Info.ContainsKey(Counter)))
        {
            if (!_isBlind) log.Say($"warning: the source does not show {Counter} in INFO, so keys that it evicts go unnoticed");
            _isBlind = true;
            return;
        }

        AtStart ??= masters.Sum(master => master.Number(Counter));
        foreach (var master in masters)
        {
            // A restart or CONFIG RESETSTAT sets the counter back.
            long evicted = master.Number(Counter);
            if (_lastSeen.TryGetValue(master.Address, out long last)) Add(evicted >= last ? evicted - last : evicted);
            _lastSeen[master.Address] = evicted;
        }
    }

    /// <summary>Counts from the start of an earlier run of the same move.</summary>
    public void Resume(long? earlierStart)
    {
        if (AtStart - earlierStart is not ({ } missed and > 0)) return;
        Add(missed);
        AtStart = earlierStart;
    }

    private void Add(long keys)
    {
        if (Count == 0 && keys > 0) log.Say("warning: the source evicts keys, because it has reached its maxmemory");
        Count += keys;
    }
}
