using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cluster.Shards.PageLogs;

namespace Cluster.Shards.Resharding;

/// <summary>Splits and merges the parents' catalogs of SQLite databases, so that each entry is in the child with its log.</summary>
internal sealed class CatalogMove(ShardMap map, IChildWrites to)
{
    private const int Version = 1;

    private readonly Dictionary<int, JsonObject> _byParent = [];

    /// <exception cref="MoveRefusedException">The value is no catalog that this build knows.</exception>
    public void Change(int parent, ReadOnlySpan<byte> value, bool isPut)
    {
        _byParent[parent] = isPut ? DatabasesIn(parent, value) : [];
        var entries = _byParent.Values.SelectMany(static databases => databases)
            .ToLookup(entry => map.Finished.ShardOf(0, Encoding.UTF8.GetBytes(entry.Key)));
        foreach (int child in map.ChildrenOf(parent))
        {
            var databases = new JsonObject(entries[child].Select(static entry => KeyValuePair.Create(entry.Key, entry.Value?.DeepClone())));
            // Revisions are compared only within a shard.
            var catalog = new JsonObject { ["version"] = Version, ["revision"] = 1, ["databases"] = databases };
            if (databases.Count > 0) to.Put(child, PageLogFormat.CatalogKey, Encoding.UTF8.GetBytes(catalog.ToJsonString()));
            else to.Delete(child, PageLogFormat.CatalogKey);
        }
    }

    private static JsonObject DatabasesIn(int parent, ReadOnlySpan<byte> value)
    {
        try
        {
            return JsonNode.Parse(value) is JsonObject catalog && JsonNode.DeepEquals(catalog["version"], Version)
                && catalog["databases"] is JsonObject databases
                ? databases
                : throw new JsonException($"expected version {Version}");
        }
        catch (JsonException e)
        {
            throw new MoveRefusedException($"the list of SQLite databases of shard {parent} cannot be read: {e.Message}");
        }
    }
}
