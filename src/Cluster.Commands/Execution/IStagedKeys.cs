using Cluster.Commands.Placement;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Usage;

namespace Cluster.Commands.Execution;

/// <summary>
/// A shard's keys as one command, transaction or script sees them: with its own writes, which take effect together or not at all.
/// Any member may throw <see cref="CommandInterruptedException"/> or <see cref="CommandLimitException"/>.
/// </summary>
internal interface IStagedKeys
{
    /// <summary>The time of day in µs since 1970. It stands still within a transaction or script.</summary>
    long TimeOfDay { get; }

    /// <summary>The same moment in cluster time, by which keys expire.</summary>
    long ClusterTime { get; }

    Random Random { get; }

    long ToTimeOfDay(long clusterTime);

    /// <summary>The cluster time for µs since 1970 or, if negative, from now on. 0 stands for never.</summary>
    long ExpiryOf(long time);

    /// <summary>False for a key of another shard and for a reserved one. The declared keys of a command are checked beforehand.</summary>
    bool Owns(ReadOnlySpan<byte> key);

    /// <summary>Never reads the disk. An expired key does not exist.</summary>
    StoredKey Find(ReadOnlySpan<byte> key);

    /// <summary>Appends the key's value. Returns false if there is none.</summary>
    bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to);

    /// <summary>Like <see cref="Find"/>, and appends the key's value if it has that type.</summary>
    StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to);

    /// <summary>Fills the span from a range of the value, which must exist.</summary>
    void ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to);

    /// <summary>Like <see cref="ReadRange"/>, into a buffer that is valid until the next call.</summary>
    ReadOnlySpan<byte> Borrow(scoped ReadOnlySpan<byte> key, int offset, int length);

    /// <summary>The same buffer, for the caller to fill.</summary>
    Span<byte> BorrowRoom(int length) => new byte[length];

    /// <summary>Before a string grows: ends the command if its write would be refused for memory.</summary>
    void Admit(ReadOnlySpan<byte> key, int length);

    /// <summary>Writes the key's value again, padded with zeros to that length. The caller may change it until the next write.</summary>
    Span<byte> Rewrite(ReadOnlySpan<byte> key, int length, long expiresAt);

    /// <summary>Gives up the pages of a collection that has some, before it is replaced or deleted.</summary>
    void DiscardPages(ReadOnlySpan<byte> key);

    /// <summary>Leaves the pages of a replaced collection alone.</summary>
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag = 0, long expiresAt = 0);

    /// <summary>Leaves the pages of a collection alone.</summary>
    void Delete(ReadOnlySpan<byte> key);

    /// <summary>The shards of the cluster.</summary>
    int Shards { get; }

    /// <summary>The keys of this shard.</summary>
    KeyRange Range => KeyRange.Initial(Shard, Shards);

    /// <summary>Whether this shard has those keys, which the command needs. A move under way learns that it must not part them.</summary>
    bool Covers(KeyRange keys) => Range.Contains(keys);

    /// <summary>The number of this shard.</summary>
    int Shard { get; }

    /// <summary>The database in which names are looked up. It must not change while a collection is open.</summary>
    int Database { get; set; }

    /// <summary>The databases that clients may use.</summary>
    int DatabaseCount => Keys.Databases.Usual;

    /// <summary>A name that stands for the key of that database, whichever one is selected. It follows the key through a swap.</summary>
    ReadOnlySpan<byte> NameIn(int database, scoped ReadOnlySpan<byte> key, ByteBuffer buffer);

    void SwapDatabases(int first, int second);

    /// <summary>The database's keys in this shard, expired ones included.</summary>
    long CountKeys();

    /// <summary>
    /// Replaces <paramref name="names"/> by about that many keys from a cursor of SCAN on, each after its length as a varint.
    /// Returns the next cursor; 0 is the beginning and the end. Expired keys are left out.
    /// </summary>
    ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired = false);

    /// <summary>Appends the name of a random key that has not expired. Returns false if there is none.</summary>
    bool TryPickKey(ByteBuffer name);

    /// <summary>Like <see cref="ScanKeys"/>, for committed system keys that take at most that many bytes with their values.</summary>
    internal ulong ScanSystemKeys(ulong cursor, int bytesMax, ByteBuffer names) => throw new NotSupportedException("it needs a shard");

    /// <summary>The command has caught an interruption, and does without the value.</summary>
    internal void DismissInterruption()
    {
    }

    /// <summary>Where uses are not tracked, every key is new.</summary>
    internal KeyHeat HeatOf(ReadOnlySpan<byte> key) => KeyHeat.New;

    /// <summary>For a key that the command writes.</summary>
    internal void SetHeat(ReadOnlySpan<byte> key, KeyHeat heat)
    {
    }

    /// <summary>An id that no stored page has.</summary>
    PageOwner NewOwner();

    /// <summary>Reports another <see cref="Keyspace.StepsPerCheckpoint"/> steps of work, so that a long command can be stopped.</summary>
    void Checkpoint();

    /// <summary>Counts memory until the evaluation ends. Throws <see cref="CommandLimitException"/> if the node has none.</summary>
    /// <param name="bytes">Negative for memory that is free again.</param>
    void UseMemory(long bytes);

    /// <summary>Like <see cref="Checkpoint"/>, for work whose steps cannot be counted. It goes by the time that has passed.</summary>
    void CheckClock();

    /// <summary>The writes will hide that many fields. The reply must wait for their commit (C34).</summary>
    void NoteExpiredFields(long count);

    /// <summary>Stages the message that makes clients drop their whole caches.</summary>
    void NotifyFlushed();

    /// <summary>Stages a keyspace notification.</summary>
    void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key);
}
