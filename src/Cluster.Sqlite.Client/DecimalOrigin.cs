namespace Cluster.Sqlite.Client;

/// <summary>What a register or a field may hold, as far as the <see cref="DecimalFlow"/> cares.</summary>
/// <param name="Source">The column, function or parameter that a decimal comes from.</param>
/// <param name="Suspect">What may be a decimal or a string: a value in JSON, or a parameter whose text is a number.</param>
/// <param name="IsNumber">It may be one of SQLite's numbers, which are less than any text.</param>
/// <param name="Row">It is a record with these fields.</param>
/// <param name="IsUntyped">It comes from JSON, where it may be a number or text.</param>
internal sealed record DecimalOrigin(
    string? Source = null, string? Suspect = null, bool IsNumber = false, RowOrigins? Row = null, bool IsUntyped = false)
{
    public static readonly DecimalOrigin Other = new(), Number = new(IsNumber: true), InJson = new(Suspect: "JSON", IsUntyped: true);

    /// <summary>For a message. Null if it is certainly no decimal.</summary>
    public string? Description => Source is not null ? $"the decimal from {Source}"
        : Suspect is not null ? $"a value from {Suspect} that may be a decimal"
        : null;

    /// <summary>Ends a message.</summary>
    public string AdviceForIntegers => Source is null ? ". For a whole number or a boolean, write CAST(a AS INTEGER)" : "";

    public DecimalOrigin Or(DecimalOrigin other) => this == other
        ? this
        : new(Source ?? other.Source, Suspect ?? other.Suspect, IsNumber || other.IsNumber, Row ?? other.Row, IsUntyped || other.IsUntyped);

    /// <param name="affinity">SQLite's letter: B turns numbers into text, and those after it turn text into numbers.</param>
    public DecimalOrigin With(char affinity) => affinity switch
    {
        'B' => this with { IsNumber = false, IsUntyped = false },
        > 'B' => Number,
        _ => this,
    };
}

/// <summary>The fields of a record, or of all records behind a cursor.</summary>
/// <param name="open">The instruction that made the record, or opened the cursor.</param>
internal sealed class RowOrigins(Instruction open)
{
    private readonly Dictionary<int, DecimalOrigin> _fields = [];

    public Instruction Open => open;

    public string[] Collations { get; } = open.Collations;

    /// <summary>Where one of its decimals comes from. Null if it has none.</summary>
    public string? Source => _fields.Values.Select(origin => origin.Source).OfType<string>().FirstOrDefault();

    public DecimalOrigin this[int position] => _fields.GetValueOrDefault(position, DecimalOrigin.Other);

    /// <summary>Returns whether that is news.</summary>
    public bool Add(int position, DecimalOrigin origin)
    {
        var known = this[position];
        _fields[position] = known.Or(origin);
        bool hasInnerNews = known.Row is { } inner && origin.Row is { } other && inner != other && inner.AddAll(other);
        return hasInnerNews || _fields[position] != known;
    }

    /// <inheritdoc cref="Add"/>
    public bool AddAll(RowOrigins other)
    {
        bool isNews = false;
        foreach (var (position, origin) in other._fields.ToArray()) isNews |= Add(position, origin);
        return isNews;
    }
}
