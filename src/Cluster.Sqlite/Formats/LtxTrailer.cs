using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <param name="PostApplyChecksum">The database checksum after this file, or 0 without <see cref="LtxHeader.HasChecksums"/>.</param>
/// <param name="FileChecksum">Covers the whole file, with its pages uncompressed.</param>
internal readonly record struct LtxTrailer(ulong PostApplyChecksum, ulong FileChecksum)
{
    public const int Bytes = 16;
}
