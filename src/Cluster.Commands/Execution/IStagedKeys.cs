using Cluster.Storage.Keys;

namespace Cluster.Commands;

/// <summary>
/// A shard's keys as one command, transaction or script sees them: with its own writes, which take effect together or not at all.
/// Any member may throw <see cref="CommandInterruptedException"/> or <see cref="CommandLimitException"/>.
/// </summary>
public interface IStagedKeys
{
    /// <summary>The time of day in µs since 1970. It stands still within a transaction or script.</summary>
    long TimeOfDay { get; }

    /// <summary>The same moment in cluster time, by which keys expire.</summary>
    long ClusterTime { get; }

    Random Random { get; }

    /// <summary>False for a key of another shard and for a reserved one. The declared keys of a command are checked beforehand.</summary>
    bool Owns(ReadOnlySpan<byte> key);

    /// <summary>Never reads the disk. An expired key does not exist.</summary>
    StoredKey Find(ReadOnlySpan<byte> key);

    /// <summary>Appends the key's value. Returns false if there is none.</summary>
    bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to);

    /// <summary>Like <see cref="Find"/>, and appends the key's value if it has that type.</summary>
    StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to);

    /// <summary>Notes a page that will probably be read soon. It has no effect but on the speed.</summary>
    void Expect(ReadOnlySpan<byte> key);

    /// <summary>Lets the processor begin to fetch the expected pages.</summary>
    void Prefetch();

    /// <summary>Fills the span from a range of the value, which must exist.</summary>
    void ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to);

    /// <summary>Leaves the pages of a replaced collection alone.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag = 0, long expiresAt = 0);

    /// <summary>Leaves the pages of a collection alone.</summary>
    void Delete(ReadOnlySpan<byte> key);

    /// <summary>The shards of the cluster.</summary>
    int Shards { get; }

    /// <summary>The keys of this shard, expired ones included.</summary>
    long CountKeys();

    /// <summary>
    /// Replaces <paramref name="names"/> by about that many keys from a cursor of SCAN on, each after its length as a varint.
    /// Returns the next cursor; 0 is the beginning and the end. Expired keys are left out.
    /// </summary>
    ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired = false);

    ulong RandomCursor();

    /// <summary>An id that no stored page has.</summary>
    PageOwner NewOwner();

    /// <summary>Reports another <see cref="Keyspace.StepsPerCheckpoint"/> steps of work, so that a long command can be stopped.</summary>
    void Checkpoint();

    /// <summary>Like <see cref="Checkpoint"/>, for work whose steps cannot be counted. It goes by the time that has passed.</summary>
    void CheckClock();

    /// <summary>Stages the message that makes clients drop their whole caches.</summary>
    void NotifyFlushed();

    /// <summary>Stages a keyspace notification.</summary>
    void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key);
}
