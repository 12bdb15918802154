using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>What must hold whatever was typed. Each check returns what is wrong, or null.</summary>
internal sealed class ServiceCheck(World world, Desk desk, Terminal terminal)
{
    /// <summary>The name by which the spare machine stands in for the cluster.</summary>
    public const string SpareName = "db1";

    /// <summary>A new archive needs its first snapshot.</summary>
    private const int BackupAttempts = 5;

    /// <summary>Some uploads are under way when a key is written, or are of other shards.</summary>
    private const int UploadsAhead = 3;

    private string[] Source => ["--from", world.Site.Archive, "--identity", world.Fleet.ArchiveKey];

    /// <summary>With the rules of Python 3.13, which are the strictest among the clients.</summary>
    public static string? Handshake(Machine machine, string name, string authority) => Shell.Try("sh", "-c",
        $"timeout 10 openssl s_client -brief -connect {machine.Address}:{Administrator.RespPort} -CAfile {authority} -x509_strict "
        + $"-partial_chain -verify_return_error -servername {name} -verify_hostname {name} </dev/null")?.Split("</dev/null: ")[^1];

    /// <summary>A new connection to each node that runs, with the file that the applications have.</summary>
    public Task<string?> ConnectAsync(TimeSpan limit) => Limited.WaitAsync(limit, async () =>
    {
        foreach (var node in world.Fleet.Members.Where(node => node.Runs))
        {
            if (Handshake(node.Machine, node.Name, desk.ClientsFile) is { } failure) return $"{node.Name}: {failure}";
            using var client = await SignInAsync(node.Machine, node.Name);
        }

        return null;
    });

    /// <summary>Writes succeed, or status says that they do not.</summary>
    public Task<string?> VerdictAsync() => Limited.WaitAsync(Limited.Pause, async () =>
    {
        var node = world.Fleet.Any();
        if (await world.Administrator.TryWriteAsync(node) is not { } failure) return null;
        var status = await world.Administrator.StatusAsync(node);
        return status.IsHealthy ? $"{node.Name} says 'healthy: {status.Verdict.Summary}', and a write gets: {failure}" : null;
    });

    /// <summary>A new write reaches the archive, and can be read there with keep.</summary>
    /// <param name="restores">Also follows the manual's restore to its end, which costs a node's start.</param>
    /// <param name="looksBack">Also looks for the write of the check before.</param>
    public async Task<string?> BackupAsync(bool restores, bool looksBack)
    {
        world.Report.Count("tried.backups");
        if (looksBack && desk.Marker is { } earlier && await FindAsync(earlier.Key) is { } lost)
            return $"the archive no longer shows an earlier write: {lost}";
        return await MarkAsync() ?? (restores ? await RestoreAsync(desk.Marker!.Value.Key) : null);
    }

    /// <summary>The nodes' key has the rights that the manual asks for, or the operator was told.</summary>
    public async Task<string?> RightsAsync(string said)
    {
        string key = desk.Store.KeyInUse;
        string told = said + (await world.Fleet.StatusAsync()).Warnings;
        return desk.Store.DeniedTo(key).Where(method => !told.Contains(method, StringComparison.OrdinalIgnoreCase))
            .Select(method => $"the store denies {method} to the nodes' key, and neither the verb nor status says so").FirstOrDefault();
    }

    private async Task<string?> MarkAsync()
    {
        string? failure = null;
        for (int attempt = 0; attempt < BackupAttempts; attempt++)
        {
            // An earlier one may be in a new archive's first snapshot, which shows no changes.
            string key = desk.NewName("marker:key");
            var since = DateTime.UtcNow;
            await world.Fleet.OrderAsync("SET", key, key);
            var until = DateTime.UtcNow;
            int wanted = desk.Store.Uploads + UploadsAhead;
            if (await Limited.WaitAsync(2 * Limited.Pause, () => Task.FromResult(desk.Store.Uploads < wanted ? "" : null)) is not null)
                return $"the nodes upload nothing: {(await world.Fleet.StatusAsync()).Warnings}";
            failure = await FindAsync(key);
            if (failure is not null) continue;
            desk.Marker = (key, since, until);
            return null;
        }

        return $"the archive does not show a new write: {failure}";
    }

    private async Task<string?> FindAsync(string key)
    {
        var found = await world.Site.Spare.RunAsync(
            [NodeProcess.DefaultProgram, "archive", "find", .. Source, "--key", key], [(Store.KeyVariable, Store.ReadersKey)]);
        return found.Code == 0 && found.Text.Contains("cluster archive restore", StringComparison.Ordinal) ? null : found.Text;
    }

    private async Task<string?> RestoreAsync(string marker)
    {
        var spare = world.Site.Spare;
        terminal.ClearSpare();
        using var stop = new Undo(terminal.Dispose);
        string[] restore = ["archive", "restore", .. Source, "--to", "data"];
        string[] start = ["start", "--listen", SpareName, "--authority", world.Site.Keep];
        foreach (string[] line in (string[][])[restore, start])
            if (await terminal.TypeAsync(new(line, spare)) is { Code: not 0 } failed) return $"the restore fails: {failed.Text}";
        world.Report.Count("tried.restores");
        return await Limited.WaitAsync(Limited.Pause, async () =>
        {
            using var client = await SignInAsync(spare, SpareName);
            return await client.CallAsync("GET", marker) is var reply && reply.Text == marker ? null : $"the restored key is {reply}";
        });
    }

    private async Task<RespClient> SignInAsync(Machine machine, string name)
    {
        var endpoint = new IPEndPoint(IPAddress.Parse(machine.Address), Administrator.RespPort);
        var client = await RespClient.ConnectAsync(endpoint, Trust.Of(desk.ClientsFile, name), RespClient.ReplyTimeout);
        return await client.SignInAsync("shop", Fleet.ShopPassword);
    }
}
