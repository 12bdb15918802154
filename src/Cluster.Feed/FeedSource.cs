namespace Cluster.Feed;

/// <summary>The database or bucket that a slot follows. Tables and collections that begin with _cluster_ are never in a feed.</summary>
public sealed class FeedSource
{
    private readonly string _kind;

    private FeedSource(string kind, string name, IEnumerable<string> tables)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(tables);
        _kind = kind;
        Name = name;
        Tables = [.. tables];
        if (Tables.Any(string.IsNullOrEmpty)) throw new ArgumentException("Each table or collection needs a name.", nameof(tables));
    }

    public string Name { get; }

    /// <summary>Its tables or collections. Empty for all of them, also future ones.</summary>
    public IReadOnlyList<string> Tables { get; }

    /// <summary>The parameters of the request that creates the slot.</summary>
    internal string Query =>
        $"kind={_kind}&source={Uri.EscapeDataString(Name)}{string.Concat(Tables.Select(table => $"&only={Uri.EscapeDataString(table)}"))}";

    /// <param name="tables">Each must exist, have a primary key, and not be virtual. None: all tables.</param>
    public static FeedSource Sqlite(string database, params IEnumerable<string> tables) => new("sqlite", database, tables);

    /// <param name="collections">They need not exist yet. None: all documents.</param>
    public static FeedSource Bucket(string bucket, params IEnumerable<string> collections) => new("bucket", bucket, collections);
}
