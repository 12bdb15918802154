namespace Cluster.Sqlite.Client;

/// <summary>Which state a session asks the writer to hold, for its open readers or for a shared snapshot. Knows no network.</summary>
internal sealed class SessionSnapshot(DatabaseAccess database)
{
    /// <summary>The readers that would keep a snapshot on a file, and the hash of the query that began it.</summary>
    private readonly HashSet<object> _readers = [];
    private int _outerQuery;
    private volatile string? _name;
    private volatile bool _holds, _isHeld;

    /// <summary>Whether requests ask the writer to hold the snapshot.</summary>
    public bool Holds => _holds;

    public bool IsHeld => _isHeld;

    public SharedSnapshot? Shared { get; set; }

    public SessionFields Fields => new() { Holds = _holds, Snapshot = _name };

    /// <summary>Returns the argument of EndReader.</summary>
    public object BeginReader(string name)
    {
        object reader = new();
        lock (_readers)
        {
            if (_readers.Count == 0) _name = name;
            _readers.Add(reader);
        }

        return reader;
    }

    /// <summary>True if the writer holds a snapshot that is no longer needed.</summary>
    public bool EndReader(object? reader)
    {
        lock (_readers)
        {
            if (reader is not null && !_readers.Remove(reader)) return false;
            if (Shared is not null || _readers.Count > 0) return false;
        }

        _holds = false;
        return _isHeld;
    }

    public void ForgetReaders()
    {
        lock (_readers) _readers.Clear();
    }

    /// <summary>Call before each command.</summary>
    public void Choose(Statement[] statements, Call call, SharedSnapshot? shared)
    {
        if (shared is { HasBegun: true }) return;
        bool inherits = ChooseForReaders(statements, call);
        if (shared is null) return;
        (shared.IsInherited, _holds) = (inherits, true);
        if (!inherits) _name = null;
    }

    /// <param name="held">The name of what the writer holds now, or null.</param>
    public void Follow(string? held)
    {
        _isHeld = held is not null;
        if (_isHeld) _name = held;
    }

    /// <summary>
    /// Most readers end before the next command, so the writer holds a snapshot only from that command on, which is too late if another
    /// has committed. A query that has had such a command is therefore held from its start. True under an open reader.
    /// </summary>
    private bool ChooseForReaders(Statement[] statements, Call call)
    {
        lock (_readers) _holds = _readers.Count > 0;
        if (_holds)
        {
            database.AddOuterQuery(_outerQuery);
            return true;
        }

        (_name, _outerQuery) = (null, statements[0].Sql.GetHashCode(StringComparison.Ordinal));
        _holds = statements is [{ Kind: StatementKind.Query }] && !call.IsScalar && database.IsOuterQuery(_outerQuery);
        return false;
    }
}
