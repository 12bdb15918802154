using System.Globalization;

namespace Cluster.Storage.Sqlite;

/// <summary>A position in a replicated database's history. Each sync takes the next one, however many commits it holds.</summary>
public readonly record struct TxId(ulong Value) : IComparable<TxId>
{
    public static TxId Zero => default;

    public static TxId First => new(1);

    public bool IsZero => Value == 0;

    public TxId Next => new(Value + 1);

    public static bool operator <(TxId left, TxId right) => left.Value < right.Value;

    public static bool operator >(TxId left, TxId right) => left.Value > right.Value;

    public static bool operator <=(TxId left, TxId right) => left.Value <= right.Value;

    public static bool operator >=(TxId left, TxId right) => left.Value >= right.Value;

    public static TxId Max(TxId left, TxId right) => left > right ? left : right;

    /// <summary>Takes exactly 16 hexadecimal digits, so that a decimal number is never misread.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out TxId id)
    {
        var valid = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value) && text.Length == 16;
        id = new TxId(valid ? value : 0);
        return valid;
    }

    public int CompareTo(TxId other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString("x16", CultureInfo.InvariantCulture);
}
