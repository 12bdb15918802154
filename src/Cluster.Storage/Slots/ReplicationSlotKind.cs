namespace Cluster.Storage.Slots;

/// <summary>The kind of consumer that a slot retains log for. The values are on disk: append only.</summary>
internal enum ReplicationSlotKind : byte
{
    /// <summary>A member of the shard's configuration. The leader creates, advances and drops its slot.</summary>
    Replica = 1,

    /// <summary>Copies the log elsewhere.</summary>
    Archiver = 2,

    /// <summary>Reads edits from its position on, without an initial copy. Not all of its records need have notes.</summary>
    Consumer = 3,

    /// <summary>Reads changes with the elements of collections. While it is valid, records carry notes of those.</summary>
    Elements = 4,

    /// <summary>Like <see cref="Elements"/>, for a consumer that also knows changes within strings, and removals by value.</summary>
    Edits = 5,

    /// <summary>Reads the rows of one database or the documents of one bucket. Only the shard with that page log has it.</summary>
    Source = 6,

    /// <summary>Like <see cref="Elements"/>, for the keys of a <see cref="KeyPrefix"/>. Notes have the values that arrive there.</summary>
    Prefix = 7,
}

internal static class ReplicationSlotKinds
{
    /// <summary>Every record after the creation of such a slot has its note.</summary>
    public static bool HasElements(this ReplicationSlotKind kind) =>
        kind is ReplicationSlotKind.Elements or ReplicationSlotKind.Edits or ReplicationSlotKind.Prefix;

    /// <summary>Such a slot stores a text that says what it follows.</summary>
    public static bool HasSourceText(this ReplicationSlotKind kind) => kind is ReplicationSlotKind.Source or ReplicationSlotKind.Prefix;

    public static bool ReadsChanges(this ReplicationSlotKind kind) => kind == ReplicationSlotKind.Consumer || kind.HasElements();
}

/// <summary>Why a slot no longer retains log. The values are on disk: append only.</summary>
internal enum SlotInvalidation : byte
{
    /// <summary>The slot is valid.</summary>
    None = 0,

    /// <summary>The leader's log no longer has the records that it needs, after corruption, a repair or a restore.</summary>
    WalRemoved = 1,

    /// <summary>It retained more records than its limit.</summary>
    HorizonRecords = 2,

    /// <summary>It retained more bytes than its limit.</summary>
    HorizonBytes = 3,

    /// <summary>It retained log and was unused for its idle timeout.</summary>
    IdleTimeout = 4,
}
