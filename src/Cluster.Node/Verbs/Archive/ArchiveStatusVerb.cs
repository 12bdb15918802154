using System.CommandLine;
using System.Diagnostics;
using Cluster.Archive.Layout;
using Cluster.ObjectStores.Stores;
using Cluster.Server.Api.Archive;
using Cluster.Server.Http.Documents;
using Cluster.Shards.Topology.Moves;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive status` and `archive snapshot`: call one running node, which calls the others.</summary>
internal static class ArchiveStatusVerb
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RecoveryPatience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    public static Command Create() => Create("status",
        "Shows the archiving progress of each shard; exit code 1 if one is behind, failing or not restorable.", order: false);

    public static Command CreateSnapshot() => Create("snapshot", "Requests a snapshot of every shard; "
        + "exit code 1 if a shard cannot take one. `archive status` shows when they are done.",
        order: true);

    private static Command Create(string name, string description, bool order)
    {
        var (http, json) = (SharedOptions.Http(), SharedOptions.Json());
        var command = new Command(name, description) { http, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var (output, url) = (parsed.InvocationConfiguration.Output, AdminClient.UrlOf(parsed.GetValue(http)!));
            try
            {
                var status = await (order ? OrderAsync(url, cancellation) : AskAsync(url, order, cancellation)).ConfigureAwait(false);
                if (parsed.GetValue(json)) output.WriteLine(ApiJson.Indented(status));
                else Write(status, output);
                if (!order) return status.Nodes.All(node => node.State == "archiving") ? ExitCode.Ok : ExitCode.Failed;
                if (status.Warning is { } warning) parsed.InvocationConfiguration.Error.WriteLine($"warning: {warning}");
                if (!IsEveryShardReady(status))
                    return Fail("not every shard gets a snapshot: archiving is off or fails, or a shard has no reachable leader");
                if (!parsed.GetValue(json))
                    output.WriteLine("\nsnapshots are requested; `cluster archive status` shows their times once they are done");
                return ExitCode.Ok;
            }
            catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
            {
                return Fail(e.Message);
            }

            int Fail(string cause)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"cluster: {cause}");
                return ExitCode.Failed;
            }
        });
        return command;
    }

    /// <summary>The archived position of each shard, as reported by its leader.</summary>
    /// <exception cref="NodeRefusedException">The node is unreachable, or no shard leader replies.</exception>
    public static async Task<IReadOnlyList<ArchiveHead>> HeadsAsync(string address, CancellationToken cancellation)
    {
        var status = await AskAsync(AdminClient.UrlOf(address), order: false, cancellation).ConfigureAwait(false);
        var heads = status.Nodes.SelectMany(node => node.Shards ?? [])
            .Where(shard => shard is { ArchivedLsn: > 0, ArchivedDigest: not null })
            .Select(shard => new ArchiveHead(shard.Shard, new Lsn(shard.ArchivedLsn), Convert.ToUInt64(shard.ArchivedDigest, 16))).ToList();
        return heads.Count > 0 ? heads : throw new NodeRefusedException(
            $"--http: no node of the cluster at {address} archives a shard: see `cluster archive status --http {address}`");
    }

    /// <summary>The request also makes a failing archiver retry. It is repeated once the remaining shards are ready.</summary>
    private static async Task<ArchiveDocument> OrderAsync(Uri url, CancellationToken cancellation)
    {
        long begun = Stopwatch.GetTimestamp();
        for (bool order = true; ;)
        {
            var status = await AskAsync(url, order, cancellation).ConfigureAwait(false);
            bool isReady = IsEveryShardReady(status), isOff = status.Nodes.All(node => node.State == "off");
            if (isReady ? order : isOff || Stopwatch.GetElapsedTime(begun) > RecoveryPatience) return status;
            order = isReady;
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The count excludes the meta shard. An older node does not report it.</summary>
    private static bool IsEveryShardReady(ArchiveDocument status) =>
        status.Nodes.Where(node => node.State is "archiving" or "behind" or ArchiveDocument.Unrestorable)
            .SelectMany(node => node.Shards ?? [])
            .Where(shard => shard.State != "looking").DistinctBy(shard => shard.Shard).Count() > (status.ShardCount ?? 1);

    public static Task<ArchiveDocument> AskAsync(Uri url, bool order, CancellationToken cancellation)
    {
        var (method, path) = ArchiveGatherer.RouteOf(order);
        return AdminClient.AskAsync<ArchiveDocument>(url, method, path, Patience, cancellation);
    }

    private static void WriteForecast(ArchiveDocument status, TextWriter output)
    {
        if (status.Nodes.Select(node => node.MonthlyRequests).OfType<StoreRequests>().ToList() is [_, ..] all)
        {
            output.WriteLine($"requests in 30 days, at the rate of the last hour: {all.Sum(one => one.Puts):N0} PUT, "
                + $"{all.Sum(one => one.Lists):N0} LIST, {all.Sum(one => one.Gets):N0} GET, {all.Sum(one => one.Deletes):N0} DELETE");
            output.WriteLine($"bytes in 30 days, at that rate: {MoveCost.SizeText(all.Sum(one => one.PutBytes))} uploaded, "
                + $"{MoveCost.SizeText(all.Sum(one => one.GetBytes))} downloaded");
        }

        if (status.Nodes.Sum(node => node.MonthlyCheckBytes) is > 0 and var bytes)
            output.WriteLine($"verifications and test restores in 30 days, at the present size: {MoveCost.SizeText(bytes)} downloaded");
    }

    private static void Write(ArchiveDocument status, TextWriter output)
    {
        foreach (var node in status.Nodes)
        {
            output.WriteLine($"{node.Node}: {node.State}{(node.Address is null ? "" : $" to {node.Address}")}");
            if (node.UploadBytesPerSecond is { } speed) output.WriteLine($"  upload speed: {speed / 1000.0:N0} kB/s");
            foreach (string problem in node.Problems ?? []) output.WriteLine($"  PROBLEM: {problem}");
        }

        if (BackupStatus.Join(status.Nodes.Select(node => node.Backup)) is { } backup) output.WriteLine($"backup: {backup}");
        WriteForecast(status, output);
        output.WriteLine();
        output.WriteLine($"{"shard",-10} {"node",-12} {"state",-15} {"archived",12} {"behind",10} {"MiB",8} {"seconds",8} "
            + $"{"whole files",12} newest snapshot");
        var rows = from node in status.Nodes from shard in node.Shards ?? [] orderby shard.Shard select (node.Node, shard);
        foreach (var (node, shard) in rows)
        {
            string made = shard.NewestSnapshot == 0 ? "none" : $"{DateTime.UnixEpoch.AddMicroseconds(shard.NewestSnapshot):u}";
            output.WriteLine($"{shard.Name,-10} {node,-12} {shard.State,-15} {shard.ArchivedLsn,12} {shard.GapRecords,10} "
                + $"{shard.GapBytes / 1048576.0,8:F1} {shard.GapSeconds,8:F1} {shard.SegmentsLsn,12} {made}");
            if (shard.Problem is { } problem) output.WriteLine($"  PROBLEM: {problem}");
        }
    }
}
