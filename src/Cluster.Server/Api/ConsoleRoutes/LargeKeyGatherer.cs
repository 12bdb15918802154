using Cluster.Commands.Execution;
using Cluster.Server.Api.Access;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Shards.Status;
using Cluster.Storage.Store;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Shards">Those that were searched to their end.</param>
internal sealed record LargeKeysDocument(LargeKeysDocument.KeyRow[] Keys, int[] Shards, bool Complete)
{
    public sealed record KeyRow(int Database, string Key, string Type, long Bytes);
}

/// <summary>Answers /api/load/large-keys. Each node searches the shards that it leads, for one request at a time.</summary>
internal sealed class LargeKeyGatherer(NodeHandle self, PeerClient peers, Func<int, ShardStore?> storeOf)
{
    private const int KeysMax = 50;

    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(3);

    private readonly SemaphoreSlim _one = new(1);

    public async Task<LargeKeysDocument> GetAsync(ConsoleRequest request)
    {
        var asking = peers.AskOthersAsync<LargeKeysDocument>(self, request.Context);
        var own = await SearchAsync(request.Aborted).ConfigureAwait(false);
        var all = (await asking.ConfigureAwait(false)).Select(other => other.Answer).OfType<LargeKeysDocument>().Append(own).ToList();
        var keys = all.SelectMany(part => part.Keys).Where(row => request.Caller.MaySee(row.Database, ByteText.Parse(row.Key)))
            .OrderByDescending(row => row.Bytes).DistinctBy(row => (row.Database, row.Key));
        int[] shards = [.. all.SelectMany(part => part.Shards).Distinct().Order()];
        return new([.. keys.Take(KeysMax)], shards, shards.Length == self.Backend?.Router.Map.Serving.Length);
    }

    private async Task<LargeKeysDocument> SearchAsync(CancellationToken aborted)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        stop.CancelAfter(SearchTime);
        await _one.WaitAsync(aborted).ConfigureAwait(false);
        try
        {
            var (keys, shards) = (new List<LargeKey>(), new List<int>());
            foreach (var shard in self.Topology.Current.Serving)
            {
                if (shard.Leader != self.NodeId || storeOf(shard.Shard) is not { } store) continue;
                var found = await Task.Run(() => LargeKeys.Find(store, KeysMax, stop.Token), aborted).ConfigureAwait(false);
                keys = [.. keys.Concat(found.Keys).OrderByDescending(key => key.Bytes).Take(KeysMax)];
                if (found.IsComplete) shards.Add(shard.Shard);
            }

            var rows = keys.Select(key =>
                new LargeKeysDocument.KeyRow(key.Database, ByteText.Of(key.Name), KeyTags.NameOf(key.Type), key.Bytes));
            return new([.. rows], [.. shards], Complete: false);
        }
        finally
        {
            _one.Release();
        }
    }
}
