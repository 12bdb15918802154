using System.Runtime.InteropServices;
using Cluster.Storage.Diagnostics;

namespace Cluster.Storage.State;

/// <summary>
/// The file <c>shard.manifest</c>, which exists after the first merge. If it is unreadable, the shard does not open and nothing is deleted.
/// A crash during replacement leaves either the old or the new file.
/// </summary>
internal static class ShardManifestFile
{
    public const string FileName = "shard.manifest";
    public const ushort Version = 1;

    /// <summary>"CLUSTSM1".</summary>
    public const ulong Magic = 0x314D5354_53554C43;

    public static ShardManifest? Read(IFileLayer files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        var content = StateFile.Read(files, path, Magic, Version, out _);
        return content is null ? null : ShardManifestCodec.Decode(content, path);
    }

    /// <summary>The bytes of the file, as a snapshot carries it.</summary>
    public static byte[] Encode(ShardManifest manifest) => StateFile.Encode(Magic, Version, ShardManifestCodec.Encode(manifest));

    /// <summary>Durable when it returns. After a failure either the old or the new one may be found.</summary>
    public static unsafe void Write(IFileLayer files, string folder, ShardManifest manifest, ICrashPoints? crashPoints = null)
    {
        // The sessions make it megabytes long, and every merge writes it. As garbage on the heap it would long stay resident.
        var length = StateFile.HeaderBytes + ShardManifestCodec.LengthOf(manifest);
        var memory = NativeMemory.AllocZeroed((nuint)length);
        try
        {
            var bytes = new Span<byte>(memory, length);
            ShardManifestCodec.Write(manifest, bytes[StateFile.HeaderBytes..]);
            StateFile.WriteHeader(Magic, Version, bytes);
            StateFile.Replace(files, Path.Combine(folder, FileName), bytes, crashPoints);
        }
        finally
        {
            NativeMemory.Free(memory);
        }
    }
}
