using Cluster.Buckets;
using Cluster.Buckets.Documents;
using Cluster.Server.PageLogs;
using Cluster.Shards.Sources;

namespace Cluster.Server.Buckets;

/// <summary>A slot's collections in one state of a bucket. It has expired documents too, because their deletions follow.</summary>
internal sealed class DocumentCopy(Bucket bucket, SlotSource source) : ISourceState
{
    private readonly StoredState _state = bucket.OpenState();

    public long Position => _state.Own.Sequence;

    public string Folder => Path.GetDirectoryName(bucket.Path)!;

    public IEnumerable<string> Tables => Followed.Select(static catalog => catalog.Name ?? "");

    private IEnumerable<Catalog> Followed =>
        _state.Collections.Prepend(_state.CatalogOf(collection: null)).Where(catalog => source.Follows(catalog.Name ?? ""));

    public void WriteTo(CopyWriter to)
    {
        foreach (var catalog in Followed)
        {
            var collection = new ListedTable(catalog.Name ?? "", []);
            foreach (var document in _state.InOrderOfRecords(catalog)) to.Add(collection, ChangeCode.Change, second: document.Bson);
        }
    }

    public void Dispose() => _state.Dispose();
}
