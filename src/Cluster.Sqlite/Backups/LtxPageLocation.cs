namespace Cluster.Sqlite;

/// <summary>An entry of an LTX file's page index: the page's number, and where it is stored in the decrypted file.</summary>
public readonly record struct LtxPageLocation(uint Number, int Bytes, long Offset)
{
    internal long End => Offset + Bytes;
}
