namespace Cluster.ObjectStores.Age;

/// <summary>A header entry: the file key, wrapped for one recipient.</summary>
/// <param name="Arguments">The first is the type.</param>
internal sealed record AgeStanza(IReadOnlyList<string> Arguments, byte[] Body)
{
    public const string X25519Type = "X25519";

    public const string HybridType = "mlkem768x25519";

    /// <summary>A passphrase stanza, which must be the only one. Decrypting it is not supported.</summary>
    public const string ScryptType = "scrypt";
}
