using System.Numerics;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <summary>Constants and file names of LTX version 3. See docs/formats/ltx.md.</summary>
internal static class LtxFormat
{
    internal const int PageHeaderBytes = 6;

    /// <summary>SQLite takes its file locks at this offset and stores nothing in the page there.</summary>
    internal const int LockOffset = 1 << 30;

    public static uint LockPage(int pageSize) => (uint)(LockOffset / pageSize) + 1;

    public static bool IsPageSize(long bytes) => bytes is >= 512 and <= 65536 && BitOperations.IsPow2(bytes);

    public static string FileName(TxId min, TxId max) => $"{min}-{max}.ltx";

    public static bool TryParseFileName(ReadOnlySpan<char> name, out TxId min, out TxId max)
    {
        min = max = default;
        return name.Length == 37 && TxId.TryParse(name[..16], out min) && TxId.TryParse(name[17..33], out max)
            && !min.IsZero && min <= max && name.SequenceEqual(FileName(min, max));
    }
}
