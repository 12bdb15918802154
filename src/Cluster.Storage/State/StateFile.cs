using System.Buffers.Binary;
using Cluster.Platform;
using Cluster.Platform.Checksums;
using Cluster.Storage.Diagnostics;

namespace Cluster.Storage.State;

/// <summary>
/// A small file that is replaced atomically: write a temporary file, sync it, rename it, sync the folder. An unreadable file is an error,
/// never an empty state. Layout by offset:
/// 0 u64 magic, 8 u16 version, 10 u16 zero, 12 u32 content length,
/// 16 u32 CRC-32C of bytes 0..15 and the content, 20 u32 zero, 24 content.
/// </summary>
internal static class StateFile
{
    public const string TemporarySuffix = FileNames.TemporarySuffix;
    public const int HeaderBytes = 24;

    /// <summary>Far above any real state file. A larger length field indicates corruption.</summary>
    public const int ContentBytesMax = 64 << 20;

    public static void Write(
        IFileLayer files, string path, ulong magic, ushort version, ReadOnlySpan<byte> content, ICrashPoints? crashPoints = null) =>
        Replace(files, path, Encode(magic, version, content), crashPoints);

    public static byte[] Encode(ulong magic, ushort version, ReadOnlySpan<byte> content)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(content.Length, ContentBytesMax, nameof(content));
        var bytes = new byte[HeaderBytes + content.Length];
        content.CopyTo(bytes.AsSpan(HeaderBytes));
        WriteHeader(magic, version, bytes);
        return bytes;
    }

    /// <param name="bytes">A zeroed header, and then the content.</param>
    internal static void WriteHeader(ulong magic, ushort version, Span<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length - HeaderBytes, ContentBytesMax, nameof(bytes));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[8..], version);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[12..], bytes.Length - HeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[16..], Checksum(bytes));
    }

    /// <summary>
    /// Replaces the file atomically: a crash leaves the old file or the new one. After a failure before the folder sync, this process sees
    /// the old file. After a failed folder sync, either may be the durable one.
    /// </summary>
    public static void Replace(IFileLayer files, string path, ReadOnlySpan<byte> bytes, ICrashPoints? crashPoints = null)
    {
        var name = Path.GetFileName(path);
        var temporary = path + TemporarySuffix;
        using (var file = files.Open(temporary, FileOpening.Replace))
        {
            file.Write(0, bytes);
            crashPoints?.Reached($"{name}.written");
            file.Sync();
        }

        crashPoints?.Reached($"{name}.synced");
        files.Rename(temporary, path);
        crashPoints?.Reached($"{name}.renamed");
        files.SyncFolder(Path.GetDirectoryName(path)!);
        crashPoints?.Reached($"{name}.durable");
    }

    /// <summary>
    /// The content and its version, or null if there is no such file. Throws <see cref="StateFileException"/> if it cannot be trusted.
    /// </summary>
    public static byte[]? Read(IFileLayer files, string path, ulong magic, ushort newestVersion, out ushort version)
    {
        version = 0;
        if (!files.FileExists(path))
            return null;
        using var file = files.Open(path, FileOpening.Read);
        var length = file.Length;
        if (length < HeaderBytes || length > HeaderBytes + ContentBytesMax)
            throw new StateFileException(path, $"its length of {length} bytes is invalid");
        var bytes = new byte[length];
        if (file.Read(0, bytes) != length || BinaryPrimitives.ReadUInt64LittleEndian(bytes) != magic)
            throw new StateFileException(path, "wrong file type (magic number mismatch)");
        version = BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(8));
        if (BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(12)) != length - HeaderBytes
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(16)) != Checksum(bytes)
            || BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(10)) != 0
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(20)) != 0)
            throw new StateFileException(path, "checksum mismatch");
        if (version == 0 || version > newestVersion)
            throw new StateFileException(path, $"version {version} is newer than this program supports");
        return bytes[HeaderBytes..];
    }

    /// <summary>Whether a file that has been written can no longer be read.</summary>
    public static bool IsDamaged(Func<object?> read)
    {
        try
        {
            return read() is null;
        }
        catch (StorageException error) when (error is StateFileException or StorageFailedException { Failure: StorageFailure.Io })
        {
            return true;
        }
    }

    private static uint Checksum(ReadOnlySpan<byte> bytes) =>
        ~Crc32C.Update(Crc32C.Update(~0u, bytes[..16]), bytes[HeaderBytes..]);
}
