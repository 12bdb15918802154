using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Storage.State;

namespace Cluster.Storage.Snapshots;

/// <summary>
/// The intent to replace a shard with the received snapshot (S19). It is stored next to the shard folder and is durable before any rename
/// (docs/formats/snapshot.md). The folders that exist show which renames are done.
/// </summary>
internal sealed record InstallIntent(Guid Snapshot, Lsn Last, ulong Evidence)
{
    private const ulong Magic = 0x4C54534E53554C43; // "CLUSNSTL"
    private const ushort Version = 1;
    private const int ContentBytes = 32;

    /// <summary>The new name of the old folder. It is deleted later unless it is kept as evidence.</summary>
    public string SetAside(string shardFolder) =>
        Evidence == 0 ? SnapshotFolder.Replaced(shardFolder) : SnapshotFolder.Evidence(shardFolder, Evidence);

    public void Save(IFileLayer files, string shardFolder)
    {
        Span<byte> content = stackalloc byte[ContentBytes];
        MemoryMarshal.Write(content, Snapshot);
        BinaryPrimitives.WriteInt64LittleEndian(content[16..], Last.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(content[24..], Evidence);
        StateFile.Write(files, SnapshotFolder.Intent(shardFolder), Magic, Version, content);
    }

    /// <summary>Null if there is none. Throws <see cref="StateFileException"/>.</summary>
    public static InstallIntent? Load(IFileLayer files, string shardFolder)
    {
        var path = SnapshotFolder.Intent(shardFolder);
        var content = StateFile.Read(files, path, Magic, Version, out _);
        if (content is null)
            return null;
        if (content.Length != ContentBytes)
            throw new StateFileException(path, "its length is invalid");
        return new InstallIntent(
            MemoryMarshal.Read<Guid>(content),
            new Lsn(BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(16))),
            BinaryPrimitives.ReadUInt64LittleEndian(content.AsSpan(24)));
    }
}
