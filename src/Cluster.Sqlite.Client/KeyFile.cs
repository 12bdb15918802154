using System.Buffers.Binary;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Shares <see cref="SeenKeys.Highest"/> among all connections to a <see cref="FileDatabase"/>, also those of other and later processes
/// (docs/design/server-rules.md#generated-keys). Only one of them has it open at a time.
/// </summary>
internal sealed class KeyFile : IDisposable
{
    public const string Suffix = "-keys";

    private const int EntryBytes = 2 * sizeof(long);

    /// <summary>The results of Linux, macOS and Windows for a file that another handle has locked.</summary>
    private static readonly int[] Locked = [11, 35, unchecked((int)0x80070020)];

    private readonly FileStream _file;

    private KeyFile(FileStream file) => _file = file;

    /// <summary>Null while another connection has it.</summary>
    public static KeyFile? TryOpen(string database)
    {
        try
        {
            return new(new(database + Suffix, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return Locked.Contains(error.HResult) ? null : throw ClusterSqliteException.OfStatement(SQLITE_CANTOPEN, error.Message);
        }
    }

    public Dictionary<long, long> Read()
    {
        byte[] bytes = new byte[_file.Length / EntryBytes * EntryBytes];
        _file.ReadExactly(bytes);
        Dictionary<long, long> highest = [];
        foreach (byte[] entry in bytes.Chunk(EntryBytes))
        {
            long table = BinaryPrimitives.ReadInt64LittleEndian(entry);
            highest.TryAdd(table, BinaryPrimitives.ReadInt64LittleEndian(entry.AsSpan(sizeof(long))));
        }

        return highest;
    }

    /// <summary>A process that dies before the file is cut leaves old entries behind the new ones, which win.</summary>
    public void Write(IReadOnlyDictionary<long, long> highest)
    {
        byte[] bytes = new byte[highest.Count * EntryBytes];
        foreach (var (index, (table, key)) in highest.Index())
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(index * EntryBytes), table);
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan((index * EntryBytes) + sizeof(long)), key);
        }

        _file.Position = 0;
        _file.Write(bytes);
        _file.SetLength(bytes.Length);
    }

    public void Dispose() => _file.Dispose();
}
