using Cluster.Storage.Keys.Lookup;

namespace Cluster.Storage.Keys.Names;

/// <summary>The <see cref="NameTable"/> of each space that was scanned. Any thread.</summary>
internal sealed class NameCache
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, NameTable> _tables = [];
    private bool _isClosed;

    public NameTable TableOf(KeyDirectory directory, int space)
    {
        lock (_gate)
        {
            DropUnsuited(directory);
            if (!_tables.TryGetValue(space, out var table))
                _tables.Add(space, table = new NameTable(KeysIn(directory, space)));
            if (_isClosed)
                table.Close();
            return table;
        }
    }

    /// <summary>Frees the names of spaces that have lost most of their keys, or have outgrown their blocks.</summary>
    public void DropUnsuited(KeyDirectory directory)
    {
        lock (_gate)
        {
            foreach (var (space, table) in _tables)
            {
                if (table.Suits(KeysIn(directory, space)))
                    continue;
                table.Close();
                _tables.Remove(space);
            }
        }
    }

    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (var table in _tables.Values)
                table.Close();
        }
    }

    private static long KeysIn(KeyDirectory directory, int space) => directory.Space(space)?.Count ?? 0;
}
