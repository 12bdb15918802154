using System.CommandLine;
using Cluster.ObjectStores.Age;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.Archive;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Documents;
using Cluster.Server.Start;
using Cluster.Storage.Archive.Age;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive rekey`: gives the archive a new key (docs/design/archive.md#a-new-key).</summary>
/// <param name="address">The value of --at.</param>
/// <param name="patience">For each restart, and for the snapshots.</param>
internal sealed class ArchiveRekeyVerb(
    string address, ArchiveKeyFile file, InvocationConfiguration console, TimeSpan patience, CancellationToken cancellation)
{
    /// <summary>Behind a balancer, the answer may reach another node than the one that has asked.</summary>
    private const int AnswersMax = 10;

    private static readonly TimeSpan RequestPatience = TimeSpan.FromSeconds(60), Poll = TimeSpan.FromMilliseconds(500);

    /// <summary>What an interruption at this point leaves, and how to go on.</summary>
    private string _progress = "nothing was changed";

    private string HowToGoOn => $"With --identity {ShellWord.Of(file.FileName)} it goes on with this key, and makes no further one";

    public static Command Create()
    {
        var http = SharedOptions.Http();
        var timeout = new DurationOption(
            "--timeout", "How long to wait for each restart, and then for the snapshots.", RollingRestart.UsualPatience);
        var folder = new Option<string>("--keep")
        {
            Description = "Your folder keep. Its archive.key gets the new key, and keeps the old ones.",
            HelpName = "DIR",
            DefaultValueFactory = _ => "keep",
        };
        var own = new Option<string?>("--identity") { Description = "Your own new age key, in place of a made one.", HelpName = "FILE" };
        var isLost = new Option<bool>("--old-key-lost") { Description = "Goes on although the folder lacks the present key." };
        var drop = new Option<string[]>("--drop")
        {
            Description = "Ends a recipient whose key is not in the folder. Such recipients stay otherwise. May be repeated.",
            HelpName = "RECIPIENT",
            DefaultValueFactory = _ => [],
        };
        var command = new Command("rekey", "Encrypts the archive with a new key from now on. It restarts the nodes one at a time, and "
            + "waits for a snapshot of each shard. Repeat it if it is interrupted.") { folder, own, isLost, drop, timeout, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var signals = new StopSignals(cancellation);
            var file = new ArchiveKeyFile(new KeepFolder(parsed.GetValue(folder)!));
            var console = parsed.InvocationConfiguration;
            var verb = new ArchiveRekeyVerb(parsed.GetValue(http)!, file, console, timeout.Read(parsed), signals.Token);
            var given = parsed.GetValue(own) is { } path ? ArchiveArguments.Identities([path])[0] : null;
            string[] dropped = [.. parsed.GetValue(drop)!.Select(Dropped)];
            return await verb.RunAsync(given, parsed.GetValue(isLost), dropped).ConfigureAwait(false);
        });
        return command;
    }

    /// <summary>It need not be a present recipient, because a repeated command has ended it already.</summary>
    private static string Dropped(string recipient)
    {
        try
        {
            return $"{AgeRecipient.Parse(recipient.Trim())}";
        }
        catch (AgeException e)
        {
            throw new NodeRefusedException($"--drop needs a recipient, as `cluster config get archive.recipients` lists them: {e.Message}");
        }
    }

    private static ConfigDocument.SettingRow RecipientsIn(ConfigDocument config) =>
        config.Settings.Single(row => row.Key == Protection.RecipientsKey);

    private static bool OpensWithNewKey(ArchiveDocument status) => status.Nodes.All(node => node.State == "off")
        || status.Nodes.SelectMany(node => node.Shards ?? []).Where(shard => shard is { State: "archiving", NeedsEarlierKey: not true })
            .DistinctBy(shard => shard.Shard).Count() > status.ShardCount;

    private async Task<int> RunAsync(AgeIdentity? given, bool isOldKeyLost, string[] dropped)
    {
        try
        {
            return await RekeyAsync(given, isOldKeyLost, dropped).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            console.Error.WriteLine($"cluster: interrupted; {_progress}");
            return ExitCode.Interrupted;
        }
    }

    private async Task<int> RekeyAsync(AgeIdentity? given, bool isOldKeyLost, string[] dropped)
    {
        var config = await ConfigVerb.ReadAsync(address, cancellation).ConfigureAwait(false);
        if (config.Silent is [var silent, ..])
            throw new NodeRefusedException($"nothing was changed, because {silent} does not answer. Start it, or drain and forget it");
        var row = RecipientsIn(config);
        var present = ArchiveKeyChange.RecipientsIn(row.Value);
        var key = given ?? AgeIdentity.Generate(isHybrid: present is [{ IsHybrid: true }, ..]);
        string[] names = [.. present.Select(recipient => $"{recipient}").Distinct()];
        string[] others = [.. StayingOf(names, isOldKeyLost, dropped).Except([$"{key.Recipient}"])];
        bool isStored = names.ToHashSet().SetEquals([$"{key.Recipient}", .. others]);
        if (isStored && row.Differing is [] && await HasSnapshotsAsync().ConfigureAwait(false))
            throw new NodeRefusedException("nothing was changed, because all nodes and snapshots use that key already. "
                + "For a new one, leave --identity out, or name another file");

        await StoreAsync(key, others).ConfigureAwait(false);
        if (await FinishAsync().ConfigureAwait(false) is { } cause)
        {
            console.Error.WriteLine($"cluster: the new key is stored, and is in {file.FileName}, but {cause}. Repeat this command then. "
                + HowToGoOn);
            return ExitCode.Failed;
        }

        console.Output.WriteLine($"All nodes encrypt to {key.Recipient}. {file.FileName} has its key, and the earlier ones for earlier "
            + "moments. Replace every copy of that file now: an older one restores nothing from here on.");
        foreach (string other in others) console.Output.WriteLine($"{other} is still a recipient too. `--drop {other}` would end that.");
        return ExitCode.Ok;
    }

    /// <summary>The recipients whose keys are elsewhere, such as with a trustee. A lost key never stays, because it may be found.</summary>
    /// <exception cref="NodeRefusedException">The file has no present key, or it is unclear which recipients end.</exception>
    private IEnumerable<string> StayingOf(string[] present, bool isOldKeyLost, string[] dropped)
    {
        string[] elsewhere = [.. present.Except(file.Read().Select(held => $"{held.Recipient}"))];
        if (present is [] || elsewhere.Length < present.Length) return elsewhere.Except(dropped);
        if (!isOldKeyLost)
            throw new NodeRefusedException($"nothing was changed, because {file.FileName} is missing, outdated or of another cluster: it "
                + "lacks the present key, which the earlier moments need. Put that key there, name your folder with --keep, "
                + "or add --old-key-lost");
        if (present is [_]) return [];
        if (!dropped.Intersect(present).Any())
            throw new NodeRefusedException("nothing was changed, because the archive has several recipients. "
                + $"Name the one whose key is lost with --drop: {string.Join(" or ", present)}");
        return elsewhere.Except(dropped);
    }

    /// <summary>The answer comes from the file as it was read back, so the cluster never has a recipient whose key is not there.</summary>
    private async Task StoreAsync(AgeIdentity key, string[] others)
    {
        var request = new ArchiveKeyRequest($"{key.Recipient}", Others: others);
        string? challenge = await AskAsync(request).ConfigureAwait(false);
        file.Add(key);
        _progress = $"{file.FileName} has the new key, and the nodes may use it already, so replace every copy of that file. "
            + $"Repeat this command. {HowToGoOn}";
        for (int answers = 0; challenge is not null; answers++)
        {
            if (answers == AnswersMax) throw new NodeRefusedException("no node takes the proof of the key: name one node with --at");
            challenge = await AskAsync(request with { Answer = ArchiveKeyChange.AnswerTo(challenge, file.Read()) }).ConfigureAwait(false);
        }
    }

    private async Task<bool> HasSnapshotsAsync() =>
        OpensWithNewKey(await ArchiveStatusVerb.AskAsync(AdminClient.RootOf(address), order: false, cancellation).ConfigureAwait(false));

    private async Task<string?> AskAsync(ArchiveKeyRequest request)
    {
        var reply = await AdminClient.AskAsync<ArchiveKeyDocument>(
            AdminClient.RootOf(address), HttpMethod.Post, ArchiveChangeEndpoint.KeyPath, RequestPatience, cancellation,
            "runs a release without this command", request).ConfigureAwait(false);
        return reply.Challenge;
    }

    /// <summary>Returns what is left to do, or null.</summary>
    private async Task<string?> FinishAsync()
    {
        try
        {
            var config = await ConfigVerb.ReadAsync(address, cancellation).ConfigureAwait(false);
            string[] pending = [.. RecipientsIn(config).Differing, .. config.Silent ?? []];
            var roll = new RollingRestart(address, console) { Patience = patience };
            if (await roll.RunAsync(pending, cancellation).ConfigureAwait(false) != ExitCode.Ok)
                return "some nodes use the old one until they restart";
            long begun = TimeProvider.System.GetTimestamp();
            while (!await HasSnapshotsAsync().ConfigureAwait(false))
            {
                if (TimeProvider.System.GetElapsedTime(begun) > patience)
                    return "not every shard has a snapshot with it yet. Wait, or fix what `cluster archive status` names";
                await Task.Delay(Poll, cancellation).ConfigureAwait(false);
            }

            return null;
        }
        catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
        {
            return $"the nodes may not use it yet: {e.Message}";
        }
    }
}
