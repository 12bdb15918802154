using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Cluster.Storage.State;

/// <summary>
/// Records that a replica's log has diverged from its leader's: <c>diverged.state</c> in the shard folder
/// (docs/formats/divergence-mark.md). A marked replica takes no part in replication or elections until its folder is set aside. An
/// unreadable mark prevents the shard from opening. After a crash before the mark is durable, the replica detects the divergence again on
/// its next pull from such a leader, but it may be elected first.
/// </summary>
/// <param name="Lsn">The record at which the digests differ, or after which the leader asked to truncate.</param>
/// <param name="OwnDigest">Equals the leader's digest if the cause was a truncation below the commit LSN.</param>
/// <param name="LeaderDigest">The leader's digest at that record.</param>
/// <param name="Leader">The leader's node id; empty if unknown.</param>
internal sealed record DivergenceMark(Lsn Lsn, ulong OwnDigest, ulong LeaderDigest, Guid Leader)
{
    public const string FileName = "diverged.state";
    public const ushort Version = 1;
    public const int ContentBytes = 40;

    /// <summary>"CLUSTDM1".</summary>
    public const ulong Magic = 0x314D4454_53554C43;

    /// <summary>Null if there is none.</summary>
    public static DivergenceMark? Read(IFileLayer files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        var content = StateFile.Read(files, path, Magic, Version, out _);
        if (content is null)
            return null;
        if (content.Length != ContentBytes)
            throw new StateFileException(path, $"its content is {content.Length} bytes long");
        return new DivergenceMark(
            new Lsn(BinaryPrimitives.ReadInt64LittleEndian(content)),
            BinaryPrimitives.ReadUInt64LittleEndian(content.AsSpan(8)),
            BinaryPrimitives.ReadUInt64LittleEndian(content.AsSpan(16)),
            MemoryMarshal.Read<Guid>(content.AsSpan(24)));
    }

    /// <summary>Durable when it returns. Blocks on the disk.</summary>
    public void Write(IFileLayer files, string folder)
    {
        Span<byte> content = stackalloc byte[ContentBytes];
        BinaryPrimitives.WriteInt64LittleEndian(content, Lsn.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(content[8..], OwnDigest);
        BinaryPrimitives.WriteUInt64LittleEndian(content[16..], LeaderDigest);
        MemoryMarshal.Write(content[24..], Leader);
        StateFile.Write(files, Path.Combine(folder, FileName), Magic, Version, content);
    }
}
