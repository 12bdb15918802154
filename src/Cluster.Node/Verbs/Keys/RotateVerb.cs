using System.CommandLine;
using Cluster.Server.Control.Keys;
using Cluster.Server.Settings.Table;
using Cluster.Server.Start;

namespace Cluster.Node.Verbs.Keys;

/// <summary>`rotate secret`, `rotate authority` and `rotate credentials`. The nodes do the work. The verb orders and waits.</summary>
internal sealed class RotateVerb
{
    public const string Done = "done";

    private const string Paused = "pause";

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250), NoticeAfter = TimeSpan.FromSeconds(3);

    private readonly Option<string> _http = SharedOptions.Http();

    private readonly DurationOption _timeout = new(
        "--timeout", "How long to wait for the nodes. After that the exit code is 1, and they go on without the command.",
        TimeSpan.FromMinutes(1));

    public static Command Create() => new("rotate", "Replaces a key on all nodes while they run. It cannot shut out somebody who uses the "
        + "old secret meanwhile (docs/operations/security.md).")
    {
        new RotateVerb().CreateSecret(), new RotateVerb().CreateAuthority(), new RotateVerb().CreateCredentials(),
    };

    public static RotationRequest CredentialsIn(string file)
    {
        var given = SettingsLoader.Peek([ConfigLayer.FromFile(file)]);
        return given.Get(ArchiveSection.SecretKey) is [_, ..] secretKey
            ? new(KeyState.Credentials, AccessKey: given.Get(ArchiveSection.AccessKey), SecretKey: secretKey)
            : throw new NodeRefusedException($"--config: {file} has no {ArchiveSection.SecretKey.Key}");
    }

    private static KeysDocument.RotationRow? RowOf(KeysDocument keys, string kind) => Array.Find(keys.Rotations, row => row.Kind == kind);

    /// <summary>Refuses a folder that the command could not write after its order. Returns the authority that the nodes have.</summary>
    private static async Task<NodeAuthority> TryKeepAsync(KeysClient client, KeepFolder keep)
    {
        var authority = await client.FetchAuthorityAsync().ConfigureAwait(false);
        keep.RefuseOther(authority);
        keep.TryWrite();
        return authority;
    }

    private Command CreateSecret()
    {
        var command = new Command(KeyState.Secret, "Replaces the nodes' secret. The connections and join tokens of the old one end.")
            { _timeout, _http };
        command.SetAction((parsed, cancellation) => Environment.GetEnvironmentVariable(AdminClient.SecretVariable) is [_, ..]
            ? throw new NodeRefusedException($"the secret in {AdminClient.SecretVariable} would end halfway: unset that, and run this "
                + $"on a node's machine, or with {AdminClient.UserVariable} and {AdminClient.PasswordVariable}")
            : RunAsync(parsed, new(KeyState.Secret), "All nodes have the new secret. The old one has ended, with its connections and "
                + "join tokens. If somebody may have used it, check `ACL LIST` and `cluster nodes`.", cancellation));
        return command;
    }

    private Command CreateCredentials()
    {
        var config = new Option<string?>("--config")
        {
            Description = "A configuration file with the new cluster.archive.access-key and secret-key.",
            HelpName = "FILE",
        };
        var fromEnvironment = new Option<bool>("--from-environment")
        {
            Description = "In place of keys: each node uses its machine's role, or the variables and profile of the cloud's own tools.",
        };
        var fewerRights = new Option<bool>("--allow-fewer-rights")
        {
            Description = "Takes them also if the store denies them something that it allows the present ones, such as deletes.",
        };
        var command = new Command(KeyState.Credentials, "Has every node try new credentials on the archive's store, and then use them. "
            + "Without options, it waits for a rotation that is under way.") { config, fromEnvironment, fewerRights, _timeout, _http };
        command.SetAction(async (parsed, cancellation) =>
        {
            var client = new KeysClient(parsed.GetValue(_http)!, cancellation);
            var request = (parsed.GetValue(config), parsed.GetValue(fromEnvironment)) switch
            {
                ({ } file, false) => CredentialsIn(file),
                (null, true) => new(KeyState.Credentials, FromEnvironment: true),
                (null, false) => await UnderWayAsync(client).ConfigureAwait(false),
                _ => throw new NodeRefusedException("give either --config FILE or --from-environment"),
            };
            request = request with { AllowFewerRights = parsed.GetValue(fewerRights) };
            var output = parsed.InvocationConfiguration.Output;
            var keys = await FollowAsync(client, parsed, request, cancellation).ConfigureAwait(false);
            var outcome = client.CredentialsOutcome;
            foreach (string lost in outcome?.Lost ?? []) output.WriteLine($"Warning: the store now lacks a protection: {lost}");
            if (keys is null) return ExitCode.Failed;
            output.WriteLine(outcome?.Unchanged is [_, ..] nodes
                ? $"All nodes use these credentials, and {string.Join(", ", nodes)} did so before this command. "
                    + "Revoke only other ones at the store."
                : "All nodes use the new credentials. Now revoke the old ones at the store: they are valid until you do.");
            if (request.FromEnvironment == true)
                output.WriteLine("A node has the variables of its start, which only a restart by its service manager changes.");
            KeysClient.WriteAdvice(keys, parsed);
            return ExitCode.Ok;
        });
        return command;

        static async Task<RotationRequest> UnderWayAsync(KeysClient client)
        {
            var keys = await client.ReadAsync().ConfigureAwait(false);
            return Array.Exists(keys.Rotations, row => row is { Kind: KeyState.Credentials, Stage: not Done })
                ? new(KeyState.Credentials)
                : throw new NodeRefusedException("no rotation is under way. To begin one, give either --config FILE or --from-environment");
        }
    }

    private Command CreateAuthority()
    {
        var folder = KeepVerb.Folder();
        var finish = new Option<bool>("--finish") { Description = "The second step, once all clients have the file of the first." };
        var cancel = new Option<bool>("--cancel") { Description = "In place of --finish: the nodes drop the new authority." };
        var own = new Option<string?>("--authority") { Description = "Your own new authority, with its key.", HelpName = "FILE" };
        var command = new Command(KeyState.Authority, "Adds a new certificate authority, and writes a file with both for your clients. "
            + "With --finish, the nodes change to the new one and drop the old.") { finish, cancel, own, folder, _timeout, _http };
        command.SetAction((parsed, cancellation) =>
        {
            var keep = new KeepFolder(parsed.GetValue(folder)!);
            var client = new KeysClient(parsed.GetValue(_http)!, cancellation);
            return (parsed.GetValue(finish), parsed.GetValue(cancel), parsed.GetValue(own)) switch
            {
                (false, false, var file) => BeginAuthorityAsync(client, keep, file, parsed, cancellation),
                (_, _, not null) => throw new NodeRefusedException("--authority goes with the first step"),
                (true, false, _) => FinishAuthorityAsync(client, keep, parsed, cancellation),
                (false, true, _) => CancelAuthorityAsync(client, keep, parsed, cancellation),
                _ => throw new NodeRefusedException("give either --finish or --cancel"),
            };
        });
        return command;
    }

    private async Task<int> BeginAuthorityAsync(
        KeysClient client, KeepFolder keep, string? file, ParseResult parsed, CancellationToken cancellation)
    {
        var given = file is null ? null : OwnAuthority.Read(file);
        if (given is { Key: null }) throw new NodeRefusedException("--authority: the key is missing, which the nodes need");
        await TryKeepAsync(client, keep).ConfigureAwait(false);
        var request = new RotationRequest(KeyState.Authority, Authority: given is null ? null : given.Certificates + given.Key);
        return await RotateAuthorityAsync(client, keep, request, parsed, cancellation).ConfigureAwait(false);
    }

    private async Task<int> FinishAuthorityAsync(KeysClient client, KeepFolder keep, ParseResult parsed, CancellationToken cancellation)
    {
        bool isPaused = RowOf(await client.ReadAsync().ConfigureAwait(false), KeyState.Authority)?.Stage == Paused;
        var both = await TryKeepAsync(client, keep).ConfigureAwait(false);
        bool isKept = keep.Has(both);
        if (isPaused && !isKept)
            throw new NodeRefusedException($"{keep.Folder} lacks the new authority, so your clients cannot have it, and nothing was "
                + $"changed. Run this command without --finish, give every client {keep.AuthorityFile}, and then finish");
        if (isPaused && !client.WillTrust(both))
            throw new NodeRefusedException("this machine does not trust the new authority yet, so the command would lock itself out, and "
                + $"nothing was changed. Set {NamedCluster.AuthorityVariable} to {keep.AuthorityFile}, "
                + "and check that every client has that file");
        var request = new RotationRequest(KeyState.Authority, Finish: true, Held: isKept ? both.Fingerprints : []);
        return await RotateAuthorityAsync(client, keep, request, parsed, cancellation).ConfigureAwait(false);
    }

    private async Task<int> RotateAuthorityAsync(
        KeysClient client, KeepFolder keep, RotationRequest request, ParseResult parsed, CancellationToken cancellation)
    {
        if (await FollowAsync(client, parsed, request, cancellation).ConfigureAwait(false) is not { } keys) return ExitCode.Failed;
        var output = parsed.InvocationConfiguration.Output;
        bool isDone = RowOf(keys, KeyState.Authority)?.Stage == Done;
        keys = await KeepVerb.WriteAsync(client, keep, output).ConfigureAwait(false);
        output.WriteLine(isDone
            ? $"All nodes have only the new authority. Give every client {keep.AuthorityFile} once more: "
                + "until then it also trusts whoever has the old key."
            : $"The nodes accept both authorities, and still use the old one. Give every client {keep.AuthorityFile}, which has both. "
                + "Then run `cluster rotate authority --finish`, or go back with --cancel.");
        if (isDone) KeysClient.WriteAdvice(keys, parsed);
        return ExitCode.Ok;
    }

    /// <summary>It needs no folder keep, and creates none.</summary>
    private async Task<int> CancelAuthorityAsync(KeysClient client, KeepFolder keep, ParseResult parsed, CancellationToken cancellation)
    {
        var output = parsed.InvocationConfiguration.Output;
        bool hasKeep = File.Exists(keep.AuthorityFile);
        if (hasKeep) await TryKeepAsync(client, keep).ConfigureAwait(false);
        var following = FollowAsync(client, parsed, new(KeyState.Authority), cancellation, cancels: true);
        if (await following.ConfigureAwait(false) is not { } keys) return ExitCode.Failed;
        if (hasKeep) keys = await KeepVerb.WriteAsync(client, keep, output).ConfigureAwait(false);
        output.WriteLine("The rotation is cancelled. All nodes have only the old authority, and clients with the file of both still work.");
        KeysClient.WriteAdvice(keys, parsed);
        return ExitCode.Ok;
    }

    private async Task<int> RunAsync(ParseResult parsed, RotationRequest request, string success, CancellationToken cancellation)
    {
        var client = new KeysClient(parsed.GetValue(_http)!, cancellation);
        if (await FollowAsync(client, parsed, request, cancellation).ConfigureAwait(false) is not { } keys) return ExitCode.Failed;
        parsed.InvocationConfiguration.Output.WriteLine(success);
        KeysClient.WriteAdvice(keys, parsed);
        return ExitCode.Ok;
    }

    /// <summary>Orders the rotation, and waits until it is done or needs the operator. Null if it has not come that far.</summary>
    private async Task<KeysDocument?> FollowAsync(
        KeysClient client, ParseResult parsed, RotationRequest request, CancellationToken cancellation, bool cancels = false)
    {
        var limit = _timeout.Read(parsed);
        var errors = parsed.InvocationConfiguration.Error;
        var keys = await (cancels ? client.CancelAsync() : client.OrderAsync(request)).ConfigureAwait(false);
        long begin = TimeProvider.System.GetTimestamp();
        string? failure = null, shown = null;
        while (true)
        {
            var row = RowOf(keys, request.Kind);
            if (row is not null && (row.Cancelled == true) != cancels)
            {
                errors.WriteLine($"cluster: another command has {(cancels ? "begun a" : "cancelled the")} rotation meanwhile");
                return null;
            }

            if (row?.Stage == Done || (row?.Stage == Paused && request.Finish != true)) return keys;
            string cause = failure ?? (row?.WaitsFor is [_, ..] nodes ? string.Join("; ", nodes) : "the meta shard");
            var waited = TimeProvider.System.GetElapsedTime(begin);
            if (waited >= limit)
            {
                string state = cancels
                    ? "the cancellation is not finished, so the new key may still hold"
                    : "the rotation is not finished, so the old key may still hold";
                errors.WriteLine($"cluster: {state}. It waits for {cause}. Repeat this command afterwards");
                return null;
            }

            if (waited >= NoticeAfter && cause != shown)
            {
                errors.WriteLine($"waiting for {cause}");
                shown = cause;
            }

            await Task.Delay(Poll, cancellation).ConfigureAwait(false);
            try
            {
                keys = await client.ReadAsync().ConfigureAwait(false);
                if (request.Finish == true && RowOf(keys, request.Kind)?.Stage == Paused)
                    keys = await client.OrderAsync(request).ConfigureAwait(false);
                failure = null;
            }
            catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
            {
                // The node may be restarting, or a request has crossed the end of the secret that it came with.
                failure = $"the node that was asked: {e.Message}";
            }
        }
    }
}
