using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Storage.Slots;
using ClusterConnections;

namespace Cluster.Shards.Sources;

/// <summary>
/// The database or bucket that a slot follows, and which of its tables. A collection counts as a table, and the documents outside
/// collections as one with the empty name. Immutable. Two sources that follow the same have the same text.
/// </summary>
internal sealed class SlotSource
{
    public const string SqliteKind = "sqlite", BucketKind = "bucket";

    private const char Separator = '\0';

    private readonly string[] _tables;

    private SlotSource(string kind, string name, IEnumerable<string> tables)
    {
        Kind = kind;
        Name = name;
        _tables = [.. tables.Select(Fold).Distinct().Order(StringComparer.Ordinal)];
        Text = string.Join(Separator, _tables.Prepend(Log));
    }

    public string Kind { get; }

    public string Name { get; }

    /// <summary>Empty for all. Those of a database are in lower case.</summary>
    public IReadOnlyList<string> Tables => _tables;

    /// <summary>As a slot stores it (docs/formats/slot-records.md).</summary>
    public string Text { get; }

    /// <summary>The name of its page log.</summary>
    public string Log => $"{Kind}/{Name}";

    public bool IsSqlite => Kind == SqliteKind;

    /// <summary>The shard with this hash slot of database 0 has its log, and is the only one with the slot.</summary>
    public int Home => HashSlot.Of(Encoding.UTF8.GetBytes(Name));

    /// <exception cref="FormatException">The message says what is wrong.</exception>
    public static SlotSource Of(string kind, string name, IReadOnlyCollection<string> tables)
    {
        if (kind is not (SqliteKind or BucketKind) || !StoreName.IsValid(name))
            throw new FormatException($"expected the name of a database or bucket: {StoreName.Rule}; got '{name}'");
        var source = new SlotSource(kind, name, tables);
        if (tables.FirstOrDefault(table => table.Length == 0 || table.Contains(Separator) || source.IsInternal(table)) is { } wrong)
            throw new FormatException($"no feed can have a table or collection with the name '{wrong}'");
        return Encoding.UTF8.GetByteCount(source.Text) <= ReplicationSlot.SourceBytesMax
            ? source
            : throw new FormatException($"the names of a slot's tables may have {ReplicationSlot.SourceBytesMax} bytes together");
    }

    /// <summary>Null for the text of a slot of keys, which is empty or a prefix.</summary>
    public static SlotSource? Parse(string text)
    {
        if (text.Length == 0 || KeyPrefix.Parse(text) is not null) return null;
        string[] names = text.Split(Separator);
        string[] log = names[0].Split('/', 2);
        return new(log[0], log[^1], names[1..]);
    }

    /// <summary>What a slot with that text follows. Null for all keys.</summary>
    public static string? Describe(string text) => KeyPrefix.Parse(text)?.ToString() ?? Parse(text)?.ToString();

    /// <summary>All that the valid slots follow of one page log. Null if none follows it.</summary>
    public static SlotSource? WantedBy(ReplicationSlotTable table, string log)
    {
        SlotSource[] sources =
            [.. table.Slots.Where(slot => slot.IsValid).Select(slot => Parse(slot.Source)!).Where(source => source?.Log == log)];
        if (sources is not [var first, ..]) return null;
        return Array.Find(sources, source => source._tables is []) ?? new(first.Kind, first.Name, sources.SelectMany(one => one._tables));
    }

    public bool Follows(string table) =>
        !IsInternal(table) && (_tables is [] || Array.BinarySearch(_tables, Fold(table), StringComparer.Ordinal) >= 0);

    /// <summary>SQLite ignores the case of ASCII letters, and of no others.</summary>
    public static string FoldAscii(string name) => name.AsSpan().ContainsAnyInRange('A', 'Z')
        ? string.Concat(name.Select(static letter => char.IsAsciiLetterUpper(letter) ? char.ToLowerInvariant(letter) : letter))
        : name;

    /// <summary>Such as "sqlite shop (lines, orders)".</summary>
    public override string ToString() => _tables is [] ? $"{Kind} {Name}" : $"{Kind} {Name} ({string.Join(", ", _tables)})";

    private bool IsInternal(string table) => Fold(table) is var name
        && (name.StartsWith(ReservedNames.Prefix, StringComparison.Ordinal)
            || (IsSqlite && name.StartsWith("sqlite_", StringComparison.Ordinal)));

    private string Fold(string table) => IsSqlite ? FoldAscii(table) : table;
}
