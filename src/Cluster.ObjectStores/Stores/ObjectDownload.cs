using Cluster.ObjectStores.Stores;

namespace Cluster.Storage.Archive.Stores;

/// <summary>A download in progress. Disposing it ends the transfer.</summary>
public sealed class ObjectDownload : IAsyncDisposable
{
    private readonly string _name;
    private readonly IDisposable? _owner;

    /// <param name="content">The object from the requested offset to its end.</param>
    /// <param name="length">The number of bytes expected.</param>
    /// <param name="owner">Disposed with the stream.</param>
    public ObjectDownload(string name, Stream content, long length, string? tag, IDisposable? owner = null)
    {
        Content = new ExactStream(name, content, length);
        Length = length;
        Tag = tag;
        (_name, _owner) = (name, owner);
    }

    /// <summary>Gives exactly <see cref="Length"/> bytes or throws <see cref="ObjectStoreException"/>.</summary>
    public Stream Content { get; }

    public long Length { get; }

    public string? Tag { get; }

    public async ValueTask DisposeAsync()
    {
        await Content.DisposeAsync().ConfigureAwait(false);
        _owner?.Dispose();
    }

    /// <summary>The first bytes of this download, which the result takes over.</summary>
    internal ObjectDownload Take(long count) => count >= Length ? this : new(_name, Content, count, Tag, _owner);
}
