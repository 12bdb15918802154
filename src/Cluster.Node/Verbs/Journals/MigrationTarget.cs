using Akka.Configuration;
using Akka.Persistence.Replicated;
using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Events;
using Akka.Persistence.Replicated.Queries;
using Cluster.Commands.Journals;

namespace Cluster.Node.Verbs.Journals;

/// <summary>A journal that this run has claimed (C86). It holds nothing but copies from one source, so anything in it may go.</summary>
internal sealed class MigrationTarget(Store store, string source)
{
    public Store Store => store;

    public string Claim { get; } = $"{(char)PartitionState.Migrating}{Guid.NewGuid():N} {source}";

    /// <param name="address">That of a client port. Nothing connects before the first call.</param>
    public static Store OpenStore(string address, string name, CancellationToken life)
    {
        string endpoint = address.Replace(AdminClient.TlsScheme, "", StringComparison.Ordinal);
        var url = AdminClient.UrlOf(address);
        var (user, password) = AdminClient.CredentialsFor(url.IdnHost, url.Port);

        // The ports of this machine's cluster get its secret, so they get TLS whatever the address says.
        var roots = AdminClient.RootsFor(url.IdnHost, url.Port);
        var options = new ReplicatedPersistenceOptions
        {
            Endpoints = { endpoint },
            Name = name,
            Tls = endpoint != address || roots is not null,
            User = string.IsNullOrEmpty(user) ? null : user,
            Password = password,
            Timeout = TimeSpan.FromMinutes(1),
        };
        try
        {
            var config = options.ToConfig().WithFallback(ReplicatedPersistence.PluginConfiguration()).GetConfig(StoreSettings.Path);
            var settings = new StoreSettings(config, local: null, "journal")
            {
                Secure = (plain, host, stop) => ClientTls.SecureAsync(plain, host, stop, roots: roots),
            };
            return new Store(settings, life);
        }
        catch (ConfigurationException e)
        {
            throw new SettingsException(e.Message);
        }
    }

    /// <exception cref="NodeRefusedException">The journal has other data. It stays as it was.</exception>
    public static async Task<MigrationTarget> ClaimAsync(Store store, string source, bool mayRepeat)
    {
        var target = new MigrationTarget(store, source);
        string[] states = await StatesAsync(store);
        if (await ObstacleAsync(store, states, source) is { } obstacle) throw Refusal(store, obstacle);
        // The old tables may have been emptied since, and the new application may be reading.
        if (!mayRepeat && states.All(state => state.StartsWith((char)PartitionState.Migrated)))
        {
            throw new NodeRefusedException($"the migration of {store.Settings.Name} has finished. If the old application has run since, "
                + "add --again: that closes the journal, and deletes what the source no longer has");
        }

        if (!await target.ReplaceAsync(number => (states[number], target.Claim)))
        {
            await target.ReplaceAsync(number => (target.Claim, states[number]));
            throw Refusal(store, "has just been changed by an application or another migration");
        }

        return target;
    }

    public static Task<string[]> StatesAsync(Store store) => Task.WhenAll(store.Partitions.Select(async partition =>
        Request.Utf8.GetString((await partition.CallAsync(Request.Of("JOURNAL.STATE", partition.Key))).Bytes!)));

    /// <summary>Why a copy from that source cannot claim the journal. Null if it can.</summary>
    public static async Task<string?> ObstacleAsync(Store store, string[] states, string source)
    {
        if (Array.Find(states, state => state != "" && state.Split(' ', 2)[^1] != source) is { } other)
            return other[0] == PartitionState.Dropping ? "is being dropped" : $"is a copy of {other.Split(' ', 2)[^1]}";

        Partition[] unclaimed = [.. store.Partitions.Where(partition => states[partition.Number] == "")];
        bool isWritten = (await Task.WhenAll(unclaimed.Select(partition => PeekAsync(partition, SeriesNames.Ids)))).Any(last => last > 0)
            || (await SnapshotIdsAsync(unclaimed)).Count > 0;
        return isWritten ? "has been written by an application" : null;
    }

    public static NodeRefusedException Refusal(Store store, string cause) => new($"the journal {store.Settings.Name} {cause}: "
        + $"choose another name, or delete all of it with `cluster journal drop {store.Settings.Name}`");

    public static async Task<long> PeekAsync(Partition partition, string series) =>
        (await partition.CallAsync(Request.Of("JOURNAL.PEEK", partition.Key, series))).Number;

    public async Task OpenAsync()
    {
        if (!await ReplaceAsync(_ => (Claim, (char)PartitionState.Migrated + Claim[1..])))
            throw new IOException("another migration or a drop has taken the journal over");
    }

    public async Task<long> LastOrderingAsync() =>
        Math.Max(0, (await Task.WhenAll(store.Partitions.Select(one => PeekAsync(one, SeriesNames.All)))).Max() - Tail.MigratedTime);

    /// <summary>Each with its time in the list of ids, or 0 if it has only snapshots.</summary>
    public async Task<Dictionary<string, long>> IdsAsync()
    {
        var ids = (await SnapshotIdsAsync(store.Partitions)).ToDictionary(id => id, _ => 0L);
        foreach (var partition in store.Partitions)
        {
            await foreach (var entry in partition.ReadAsync(SeriesNames.Ids, 0, long.MaxValue).SelectMany(page => page))
                ids[Request.Utf8.GetString(entry.Rest.Span)] = entry.Number;
        }

        return ids;
    }

    public Task ImportAsync(List<SourceRow> events) => Task.WhenAll(events.GroupBy(row => store.PartitionOf(row.Id)).Select(async rows =>
    {
        for (var left = new Queue<SourceRow>(rows); left.Count > 0;)
        {
            var request = Request.Of("JOURNAL.IMPORT", rows.Key.Key, Claim);
            while (request.Length < Appender.CommandBytes && left.TryDequeue(out var row)) row.AddTo(request);
            await rows.Key.CallAsync(request);
        }
    }));

    private static async Task<HashSet<string>> SnapshotIdsAsync(Partition[] partitions)
    {
        HashSet<string> ids = [];
        long[] shards = await Task.WhenAll(partitions.Select(partition => partition.LocateAsync()));
        foreach (var group in partitions.Zip(shards).GroupBy(one => one.Second, one => one.First))
        {
            for (long? cursor = null; cursor != 0;)
            {
                var request = Request.Of(["JOURNAL.SNAPSHOTS", $"{cursor ?? 0}", .. group.Select(partition => partition.Key)]);
                var found = (await group.First().CallAsync(request)).Items!;
                ids.UnionWith(found[..^1].Select(id => Request.Utf8.GetString(id.Bytes!)));
                cursor = found[^1].Number;
            }
        }

        return ids;
    }

    private async Task<bool> ReplaceAsync(Func<int, (string Old, string New)> states)
    {
        var replies = await Task.WhenAll(store.Partitions.Select(one =>
            one.CallAsync(Request.Of("JOURNAL.CLAIM", one.Key, states(one.Number).Old, states(one.Number).New))));
        return replies.All(reply => reply.Number == 1);
    }
}
