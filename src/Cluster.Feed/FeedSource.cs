namespace Cluster.Feed;

/// <summary>
/// The keys, database or bucket that a slot follows. Tables and collections that begin with _cluster_ are never in a feed.
/// </summary>
public sealed class FeedSource
{
    private FeedSource(string name, IReadOnlyList<string> tables, string query)
    {
        Name = name;
        Tables = tables;
        Query = query;
    }

    /// <summary>For keys, their prefix.</summary>
    public string Name { get; }

    /// <summary>Its tables or collections. Empty for all of them, also future ones.</summary>
    public IReadOnlyList<string> Tables { get; }

    /// <summary>The parameters of the request that creates the slot.</summary>
    internal string Query { get; }

    /// <summary>
    /// The keys that begin with a prefix. One that is renamed, copied or moved there comes with its value in place of a "copyfrom",
    /// unless that has over 64 MiB. So such a command takes as long as reading the key.
    /// </summary>
    public static FeedSource Keys(string prefix, int database = 0)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfNegative(database);
        return new(prefix, [], $"kind=keys&prefix={Uri.EscapeDataString(prefix)}&db={database}");
    }

    /// <param name="tables">Each must exist, have a primary key, and not be virtual. None: all tables.</param>
    public static FeedSource Sqlite(string database, params IEnumerable<string> tables) => Of("sqlite", database, tables);

    /// <param name="collections">They need not exist yet. None: all documents.</param>
    public static FeedSource Bucket(string bucket, params IEnumerable<string> collections) => Of("bucket", bucket, collections);

    private static FeedSource Of(string kind, string name, IEnumerable<string> tables)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(tables);
        string[] names = [.. tables];
        if (names.Any(string.IsNullOrEmpty)) throw new ArgumentException("Each table or collection needs a name.", nameof(tables));
        string only = string.Concat(names.Select(static table => $"&only={Uri.EscapeDataString(table)}"));
        return new(name, names, $"kind={kind}&source={Uri.EscapeDataString(name)}{only}");
    }
}
