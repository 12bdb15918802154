using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Cluster.Sqlite.EntityFrameworkCore.Copying;

/// <summary>The sum of the hashes of rows. It does not depend on their order, which two servers do not share.</summary>
internal sealed class RowDigest : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    public long Count { get; private set; }

    public UInt128 Sum { get; private set; }

    public void Add(object?[] row)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        foreach (object? value in row)
        {
            var bytes = value is byte[] blob ? blob : MemoryMarshal.AsBytes(TextOf(value).AsSpan());
            BinaryPrimitives.WriteInt32LittleEndian(length, value is null ? -1 : bytes.Length);
            _hash.AppendData(length);
            _hash.AppendData(bytes);
        }

        Sum += BinaryPrimitives.ReadUInt128LittleEndian(_hash.GetHashAndReset());
        Count++;
    }

    public void Dispose() => _hash.Dispose();

    /// <summary>Equal values have the same text, and it has all their digits.</summary>
    private static string? TextOf(object? value) => value switch
    {
        0d or 0f or 0m => "0",
        decimal number => number.ToString("G29", CultureInfo.InvariantCulture),
        DateTime time => $"{time.Ticks}",
        DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
