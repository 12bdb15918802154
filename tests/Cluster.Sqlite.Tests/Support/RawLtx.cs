using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Tests;

/// <summary>Writes any sequence of pages under a correct file checksum, without the encoder's checks.</summary>
internal sealed record RawLtx(LtxHeader Header, params uint[] Pages)
{
    public LtxPageEncoding Encoding { get; init; }

    public int ExtraPageBytes { get; init; }

    public int ExtraIndexOffset { get; init; }

    public int ExtraIndexSize { get; init; }

    public ulong PostApplyChecksum { get; init; }

    public byte[] ToBytes()
    {
        var buffer = new byte[2 * Header.PageSize];
        Header.Write(buffer);
        List<byte> file = [.. buffer[..LtxHeader.Bytes]], index = [];
        var crc = Crc64Iso.Append(0, [.. file]);
        foreach (var number in Pages)
        {
            var page = new byte[Header.PageSize + ExtraPageBytes];
            var frame = buffer[..LtxPageFrame.Write(number, page, Encoding, buffer)];
            index.AddRange(buffer[..LtxPageIndex.WriteEntry(buffer, number, file.Count + ExtraIndexOffset, frame.Length)]);
            file.AddRange(frame);
            crc = LtxPageFrame.AppendChecksum(crc, frame, page);
        }

        byte[] tail = [.. new byte[6], .. index, 0, .. Field((ulong)(index.Count + 1 + ExtraIndexSize)), .. Field(PostApplyChecksum)];
        return [.. file, .. tail, .. Field(Crc64Iso.Append(crc, tail) | LtxChecksum.Flag)];
    }

    private static byte[] Field(ulong value) => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(value));
}
