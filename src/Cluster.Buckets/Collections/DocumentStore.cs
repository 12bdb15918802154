using System.Collections.Concurrent;
using System.Text.Json;
using Cluster.Buckets.Client;
using Cluster.Buckets.Collections;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Conversion;
using Cluster.Buckets.Typed;
using Cluster.Platform.Threading;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>
/// Collections of objects in a file, in memory or in a cluster (docs/buckets/README.md). Thread-safe: keep one for the life of the
/// application. Errors are a <see cref="BucketException"/>.
/// </summary>
public sealed class DocumentStore : IDisposable, IAsyncDisposable
{
    private static readonly ConcurrentDictionary<Type, ObjectForm> Forms = [];

    private readonly IBucketChannel _channel;

    /// <summary>The type that has given its name to each collection.</summary>
    private readonly ConcurrentDictionary<string, Type> _namesakes = [];

    /// <summary>The first class with which each collection was opened.</summary>
    private readonly ConcurrentDictionary<string, Type> _classes = [];

    private readonly ConcurrentDictionary<(string Name, Type Class), CollectionHandle> _handles = [];

    internal DocumentStore(IBucketChannel channel) => _channel = channel;

    /// <summary>Opens or creates a file. Every write is on the disk when it returns.</summary>
    public static DocumentStore Open(string path) => new(new FileChannel(Bucket.Open(path), ownsBucket: true));

    /// <summary>A new store without a file, which ends when it is disposed.</summary>
    public static DocumentStore OpenInMemory() => Open(Bucket.InMemory);

    /// <summary>For a file that the caller keeps open: with options of its own, or to replicate, verify or vacuum it.</summary>
    public static DocumentStore For(Bucket bucket)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        return new(new FileChannel(bucket, ownsBucket: false));
    }

    /// <summary>For a store in a cluster. It connects with the first request, and the first write creates the store.</summary>
    /// <param name="nodes">HTTP ports, such as "a:8379,b:8379" or "https://a:8379,https://b:8379".</param>
    /// <param name="name">The bucket that holds the store.</param>
    public static DocumentStore Connect(string nodes, string name, DocumentClientOptions? options = null)
    {
        options ??= new();
        var ring = BucketAddresses.Parse(nodes, name);
        ring.Moved += options.Moved;
        return new(new ClusterChannel(ring, options.ToBucketOptions()));
    }

    /// <summary>A collection exists from its first write, and reads as empty before that.</summary>
    /// <param name="name">By default the name of the class. Give one if the class may be renamed.</param>
    public DocumentCollection<T> Collection<T>(string? name = null) where T : class => new(HandleOf(typeof(T), name));

    /// <summary>Begins a list of writes to any of the collections, which commit together.</summary>
    public DocumentBatch CreateBatch() => new(_channel);

    public async Task<IReadOnlyList<string>> ListCollectionsAsync(CancellationToken cancellation = default) =>
        (await ReadStatusAsync(cancellation).ConfigureAwait(false))?.Collections ?? [];

    /// <summary>
    /// Moves all documents of an older bucket into collections, or none of them. Stop its other writers first. It does nothing if the
    /// bucket is converted already.
    /// </summary>
    /// <param name="typeOf">
    /// The class of a stored document. The document goes to the collection with that class's name. For the indexes of a bucket without
    /// documents, it gets an empty one.
    /// </param>
    /// <param name="json">The options of the serializer with which a program stored its objects in the bucket, if any.</param>
    public async Task ConvertBucketAsync(
        Func<BsonDocument, Type> typeOf, JsonSerializerOptions? json = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(typeOf);
        if (await ReadStatusAsync(cancellation).ConfigureAwait(false) is not { Collections: null } status) return;
        if (status is { Documents: 0, Indexes.Count: <= 1 }) return;
        var conversion = new BucketConversion(_channel, status, json, typeOf, type => HandleOf(type, name: null));
        await conversion.RunAsync(cancellation).ConfigureAwait(false);
    }

    public void Dispose() => _channel.Dispose();

    public ValueTask DisposeAsync() => new(WorkerPool.Shared.RunAsync(Dispose));

    private CollectionHandle HandleOf(Type type, string? name)
    {
        var form = Forms.GetOrAdd(type, static type => new ObjectForm(type));
        if (!CollectionList.IsName(name ?? type.Name))
            throw BucketException.Invalid($"give the collection a name of {CollectionList.NameRule}, not '{name ?? type.Name}'");
        if (name is null && _namesakes.GetOrAdd(type.Name, type) is var first && first != type)
            throw BucketException.Invalid($"{first.FullName} and {type.FullName} would share a collection; give one of them a name");
        var other = _classes.GetOrAdd(name ?? type.Name, type);
        if (Lists(other, type) || Lists(type, other))
            throw BucketException.Invalid($"{other.Name} and {type.Name} cannot share a collection; use only the base class");
        if (_handles.TryGetValue((name ?? type.Name, type), out var known)) return known;
        var handle = new CollectionHandle(_channel, name ?? type.Name, form);
        return _handles.GetOrAdd((handle.Name, type), handle with { Strays = new(handle) });

        // A collection of the subclass would write no type, and load its siblings as its own.
        static bool Lists(Type parent, Type child) =>
            child.IsSubclassOf(parent) && Contracts.Writing.GetTypeInfo(parent).PolymorphismOptions is not null;
    }

    private ValueTask<BucketStatus?> ReadStatusAsync(CancellationToken cancellation) => _channel
        .ReadAsync("status", [], cancellation).Select(Replies.Decode<BucketStatus>).SingleOrDefaultAsync(cancellation);
}
