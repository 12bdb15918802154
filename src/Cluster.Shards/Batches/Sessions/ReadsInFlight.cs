namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// The keys that the unanswered batches of a <see cref="SessionLine"/> read. Batches are named by their numbers in the line, from 1.
/// Entries of answered batches stay until <see cref="Clear"/>, and are known by their low numbers.
/// </summary>
internal sealed class ReadsInFlight
{
    /// <summary>About the reads of the longest pipeline of single keys.</summary>
    private const int SpareKeysMax = 8 << 10;

    /// <summary>An idle connection holds no table.</summary>
    [ThreadStatic]
    private static Dictionary<uint, long>? t_spare;

    /// <summary>By the hash of a key: the newest batch that reads it.</summary>
    private Dictionary<uint, long>? _readers;

    private long _newestReader;
    private long _newestReaderOfAll;

    /// <summary>The newest batch that was looked at.</summary>
    public long Through { get; private set; }

    /// <summary>Most entries are probably those of answered batches.</summary>
    public bool IsLarge => _readers?.Count > 2 * CommandKeys.BatchKeysMax;

    public void Add(CommandBatch batch, long number)
    {
        Through = number;
        if (!batch.Arguments.HasRead) return;
        _newestReader = number;
        var (keys, readers, left) = (CommandKeys.Own, _readers ??= TakeSpare(), CommandKeys.BatchKeysMax);
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch[i].IsWrite) continue;
            if (!keys.TryFind(batch, i, i + 1) || keys.Hashes.Count > left)
            {
                _newestReaderOfAll = number;
                return;
            }

            left -= keys.Hashes.Count;
            foreach (uint hash in keys.Hashes) readers[hash] = number;
        }
    }

    /// <summary>The newest batch that reads one of those keys, or 0.</summary>
    public long NewestReaderOf(SettledKeys keys)
    {
        if (keys.AreAll || _readers is null) return _newestReader;
        long newest = _newestReaderOfAll;
        foreach (uint hash in keys.Hashes)
            if (_readers.TryGetValue(hash, out long number)) newest = Math.Max(newest, number);
        return newest;
    }

    public void Clear()
    {
        (Through, _newestReader, _newestReaderOfAll) = (0, 0, 0);
        if (_readers is { Count: <= SpareKeysMax })
        {
            _readers.Clear();
            t_spare = _readers;
        }

        _readers = null;
    }

    private static Dictionary<uint, long> TakeSpare()
    {
        var spare = t_spare ?? [];
        t_spare = null;
        return spare;
    }
}
