namespace Cluster.Storage.Sqlite;

public enum LtxPageEncoding
{
    /// <summary>One LZ4 frame per page. Every reader of LTX version 3 accepts it.</summary>
    Frame = 0,

    /// <summary>One LZ4 block per page. It saves 15 bytes a page and needs Litestream 0.5.16 or later.</summary>
    Block = 1,
}
