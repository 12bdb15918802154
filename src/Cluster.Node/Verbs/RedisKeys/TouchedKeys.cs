using Cluster.Shards.PubSub;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>Finds the keys that the records of a mistake have written, so that only those are read from the archive.</summary>
/// <param name="pattern">As for SCAN MATCH.</param>
internal sealed class TouchedKeys(byte[] pattern, IReadOnlyList<int> databases)
{
    private readonly Dictionary<int, HashSet<byte[]>> _names = databases.ToDictionary(number => number, _ => NewSet());
    private readonly HashSet<byte[]> _inAnyDatabase = NewSet();

    /// <summary>The databases in which all keys count as touched.</summary>
    private readonly HashSet<int> _flushed = [];

    public bool IsEmpty => _inAnyDatabase.Count == 0 && _flushed.Count == 0;

    public static HashSet<byte[]> NewSet() => new(NameComparer.Instance);

    /// <summary>The databases that a record empties or swaps.</summary>
    public static IEnumerable<int> FlushedBy(in RecordView record)
    {
        if (record.Kind == RecordKind.FlushKeys) return Enumerable.Range(0, Databases.CountMax);
        if (record.Kind != RecordKind.Keys) return [];
        List<int>? flushed = null;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (DatabaseEntry.Of(operation.Key, operation.Value) is { } entry && entry.Source != entry.Database)
                (flushed ??= []).Add(entry.Database);
        }

        return flushed ?? Enumerable.Empty<int>();
    }

    public void Take(in RecordView record)
    {
        _flushed.UnionWith(FlushedBy(record).Where(_names.ContainsKey));
        if (record.Kind != RecordKind.Keys) return;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (SpaceKeys.IsHidden(operation.Key) || !_names.TryGetValue(operation.Database, out var names)) continue;
            if (!GlobPattern.Matches(pattern, SpaceKeys.NameOf(operation.Key))) continue;
            byte[] name = SpaceKeys.NameOf(operation.Key).ToArray();
            names.Add(name);
            _inAnyDatabase.Add(name);
        }
    }

    /// <summary>Whether a key of that name may be touched in any database. Any thread, once all records are taken.</summary>
    public bool MayHave(ReadOnlySpan<byte> name) => _flushed.Count > 0
        ? !SystemKeys.Contains(name) && GlobPattern.Matches(pattern, name)
        : _inAnyDatabase.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(name);

    /// <summary>Each name once.</summary>
    /// <param name="all">The names of the database before and after the mistake, in case it was flushed.</param>
    public IEnumerable<byte[]> NamesIn(int database, IEnumerable<byte[]> all) => _flushed.Contains(database) ? all : _names[database];
}
