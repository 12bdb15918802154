using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cluster.Sqlite.Client;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>A statement with the values of its parameters.</summary>
internal sealed record Query(string Sql, params object?[] Arguments);

/// <summary>
/// Compares and prints SQLite's values, each of which is null, a long, a double, a string, a <see cref="RawText"/> or bytes.
/// Values are equal only if their types and bits are, whatever a column's collation says.
/// </summary>
internal sealed class SqlValues : IEqualityComparer<object?[]>
{
    public static readonly SqlValues Comparer = new();

    public static bool AreSame(object? one, object? other) => (one, other) switch
    {
        (byte[] left, byte[] right) => left.AsSpan().SequenceEqual(right),
        (RawText left, RawText right) => left.Bytes.AsSpan().SequenceEqual(right.Bytes),
        (double left, double right) => BitConverter.DoubleToInt64Bits(left) == BitConverter.DoubleToInt64Bits(right),
        _ => Equals(one, other),
    };

    /// <summary>Stands for a row that is not kept in memory. It is zero for a missing row.</summary>
    public static UInt128 Digest(object?[]? values)
    {
        if (values is null) return UInt128.Zero;
        using var content = new MemoryStream();
        using var writer = new BinaryWriter(content);
        foreach (object? value in values)
        {
            byte[] bytes = BytesOf(value);
            writer.Write(value?.GetType().Name ?? "");
            writer.Write(bytes.Length);
            writer.Write(bytes);
        }

        return BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(content.GetBuffer().AsSpan(0, (int)content.Length)));
    }

    /// <summary>An upper bound of the bytes that the values take in a record, in any text encoding.</summary>
    public static long SizeOf(object?[] values) => values.Sum(value => 2L * sizeof(long) + value switch
    {
        string text => Math.Max(2L * text.Length, Encoding.UTF8.GetByteCount(text)),
        RawText text => 2L * text.Bytes.Length,
        byte[] bytes => bytes.Length,
        _ => 0,
    });

    public static byte[] BytesOf(object? value) => value switch
    {
        long number => BitConverter.GetBytes(number),
        double number => BitConverter.GetBytes(number),
        string text => Encoding.UTF8.GetBytes(text),
        RawText text => text.Bytes,
        byte[] bytes => bytes,
        _ => [],
    };

    /// <summary>A name as SQL has it.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"")}\"";

    /// <summary>A name for one line of output.</summary>
    public static string ShowName(string name) => name.Length > 0 && name.All(c => char.IsLetterOrDigit(c) || c == '_') ? name : Show(name);

    /// <summary>A value for one line of output.</summary>
    public static string Show(object? value) => value switch
    {
        null => "NULL",
        string text => $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"",
        RawText or byte[] => $"x'{Convert.ToHexStringLower(BytesOf(value))}'",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    public bool Equals(object?[]? x, object?[]? y)
    {
        if (x is null || y is null) return x == y;
        if (x.Length != y.Length) return false;
        for (int i = 0; i < x.Length; i++)
        {
            if (!AreSame(x[i], y[i])) return false;
        }

        return true;
    }

    public int GetHashCode(object?[] obj)
    {
        var hash = new HashCode();
        foreach (object? value in obj) hash.AddBytes(BytesOf(value));
        return hash.ToHashCode();
    }
}
