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
        var own = new Option<string?>("--authority") { Description = "Your own new authority, with its key.", HelpName = "FILE" };
        var command = new Command(KeyState.Authority, "Adds a new certificate authority, and writes a file with both for your clients. "
            + "With --finish, the nodes change to the new one and drop the old.") { finish, own, folder, _timeout, _http };
        command.SetAction(async (parsed, cancellation) =>
        {
            var (output, keep) = (parsed.InvocationConfiguration.Output, new KeepFolder(parsed.GetValue(folder)!));
            var client = new KeysClient(parsed.GetValue(_http)!, cancellation);
            var given = parsed.GetValue(own) is { } file ? OwnAuthority.Read(file) : null;
            if (given is not null && parsed.GetValue(finish)) throw new NodeRefusedException("--authority goes with the first step");
            if (given is { Key: null }) throw new NodeRefusedException("--authority: the key is missing, which the nodes need");
            string? pem = given is null ? null : given.Certificates + given.Key;
            var request = new RotationRequest(KeyState.Authority, parsed.GetValue(finish), pem);
            if (await FollowAsync(client, parsed, request, cancellation).ConfigureAwait(false) is not { } keys) return ExitCode.Failed;

            bool isDone = Array.Exists(keys.Rotations, row => row is { Kind: KeyState.Authority, Stage: Done });
            keys = await KeepVerb.WriteAsync(client, keep, output).ConfigureAwait(false);
            output.WriteLine(isDone
                ? $"All nodes have only the new authority. Give every client {keep.AuthorityFile} once more: "
                    + "until then it also trusts whoever has the old key."
                : $"The nodes accept both authorities, and still use the old one. Give every client {keep.AuthorityFile}, which has both. "
                    + "Then run `cluster rotate authority --finish`.");
            if (isDone) KeysClient.WriteAdvice(keys, parsed);
            return ExitCode.Ok;
        });
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, RotationRequest request, string success, CancellationToken cancellation)
    {
        var client = new KeysClient(parsed.GetValue(_http)!, cancellation);
        if (await FollowAsync(client, parsed, request, cancellation).ConfigureAwait(false) is not { } keys) return ExitCode.Failed;
        parsed.InvocationConfiguration.Output.WriteLine(success);
        KeysClient.WriteAdvice(keys, parsed);
        return ExitCode.Ok;
    }

    /// <summary>Orders the rotation, and waits until it is done or needs the operator. Null if the time is over before.</summary>
    private async Task<KeysDocument?> FollowAsync(
        KeysClient client, ParseResult parsed, RotationRequest request, CancellationToken cancellation)
    {
        var limit = _timeout.Read(parsed);
        var errors = parsed.InvocationConfiguration.Error;
        var keys = await client.OrderAsync(request).ConfigureAwait(false);
        long begin = TimeProvider.System.GetTimestamp();
        string? failure = null, shown = null;
        while (true)
        {
            var row = Array.Find(keys.Rotations, one => one.Kind == request.Kind);
            if (row?.Stage == Done || (row?.Stage == Paused && request.Finish != true)) return keys;
            string cause = failure ?? (row?.WaitsFor is [_, ..] nodes ? string.Join("; ", nodes) : "the meta shard");
            var waited = TimeProvider.System.GetElapsedTime(begin);
            if (waited >= limit)
            {
                errors.WriteLine($"cluster: the rotation is not finished, so the old key may still hold. It waits for {cause}. "
                    + "Repeat this command afterwards");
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
                keys = await (row?.Stage == Paused ? client.OrderAsync(request) : client.ReadAsync()).ConfigureAwait(false);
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
