namespace Cluster.Storage.Archive.Stores;

/// <summary>
/// Stores named objects atomically. Thread-safe.
/// Invariants, checked for every implementation by one conformance suite:
/// O1 An object is visible completely or not at all, even after a crash of the writer or the store. It is durable once
///   <see cref="PutAsync"/> returns.
/// O2 Content that does not match its declared length and SHA-256 is never published.
/// O3 Conditions are atomic against other writers. A store that cannot ensure this reports it in <see cref="Protections"/> and rejects the
///   condition. Some S3 servers ignore conditions on multipart uploads, or a tag for a deleted object. These cases are checked just before
///   the request, not atomically.
/// O4 A download returns exactly the object's bytes or throws. A dropped connection never looks like the end of the object.
/// O5 A listing includes, once and in any order, every object whose put returned before it began. This requires
///   <see cref="StoreProtections.ListsAfterWrites"/>.
/// O6 Every failure is an <see cref="ObjectStoreException"/> that says whether a retry can help. After a failed put the object may exist.
/// </summary>
public interface IObjectStore : IAsyncDisposable
{
    /// <summary>Identifies the store for display. Contains no secrets.</summary>
    string Address { get; }

    StoreProtections Protections { get; }

    /// <summary>The store aborts stalled calls itself, so an outer timeout would only abort calls that are merely slow.</summary>
    bool DetectsStalls => false;

    /// <summary>The recent speed of uploads. Null: not measured yet.</summary>
    long? UploadBytesPerSecond => null;

    Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default);

    /// <summary>
    /// Downloads from <paramref name="offset"/>. An offset at the end gives an empty stream; one beyond it is an error. Throws NotFound.
    /// </summary>
    Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default);

    /// <summary>
    /// Downloads <paramref name="count"/> bytes (at least one), or fewer if the object ends before. Override this to request only those.
    /// </summary>
    async Task<ObjectDownload> OpenRangeAsync(string name, long offset, long count, CancellationToken cancellation = default) =>
        (await OpenAsync(name, offset, cancellation).ConfigureAwait(false)).Take(count);

    /// <summary>
    /// The object's path, whether or not it exists, if the store is a local folder; otherwise null. Lets readers avoid a copy.
    /// </summary>
    string? LocalPath(string name) => null;

    /// <summary>Null if it is not there.</summary>
    Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default);

    /// <summary>Lists all objects whose names start with <paramref name="prefix"/>. The order depends on the server.</summary>
    IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default);

    /// <summary>Lists only the names that sort after <paramref name="after"/>. Override this to let the server skip the others.</summary>
    IAsyncEnumerable<StoredObject> ListAfterAsync(string prefix, string after, CancellationToken cancellation = default) =>
        ListAsync(prefix, cancellation).Where(item => string.CompareOrdinal(item.Name, after) > 0);

    /// <summary>
    /// Lists a place that others share. A folder that may not be read is listed as an empty object, such as a volume's lost+found.
    /// </summary>
    /// <param name="isOwn">Gets the last part of that folder's name. If it is the caller's own, the listing fails.</param>
    internal IAsyncEnumerable<StoredObject> ListSharedAsync(string prefix, Predicate<string> isOwn, CancellationToken cancellation) =>
        ListAsync(prefix, cancellation);

    /// <summary>Does nothing if the object is missing.</summary>
    Task DeleteAsync(string name, CancellationToken cancellation = default);
}

/// <summary>An object as a listing or a look-up shows it.</summary>
/// <param name="Name">The full name, including the prefix.</param>
/// <param name="Bytes">The stored size.</param>
/// <param name="Tag">Changes with the content, for <see cref="PutCondition.IfTag"/>; null in a listing.</param>
public sealed record StoredObject(string Name, long Bytes, string? Tag)
{
    /// <summary>When it was written, by the store's own clock. Only a listing has it.</summary>
    public DateTimeOffset? Modified { get; init; }

    /// <summary>Its storage class cannot be read without a request to thaw it. Only a listing has it.</summary>
    internal bool IsCold { get; init; }

    /// <summary>Its metadata, if it has any. Only a look-up in a bucket returns it.</summary>
    internal IReadOnlyDictionary<string, string>? Metadata { get; init; }
}

/// <param name="Written">False if the condition failed and nothing changed.</param>
/// <param name="Tag">The new object's tag; null if nothing was written.</param>
public readonly record struct PutResult(bool Written, string? Tag);

/// <summary>The precondition of a put.</summary>
public readonly record struct PutCondition
{
    private PutCondition(bool create, string? tag)
    {
        IsCreate = create;
        Tag = tag;
    }

    public static PutCondition None => default;

    /// <summary>No object has that name.</summary>
    public static PutCondition IfAbsent => new(create: true, null);

    public bool IsCreate { get; }

    public string? Tag { get; }

    /// <summary>The object still has this tag.</summary>
    public static PutCondition IfTag(string tag) => new(create: false, tag);
}
