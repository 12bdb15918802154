using System.CommandLine;
using Cluster.Server.Control.Keys;
using Cluster.Server.Start;

namespace Cluster.Node.Verbs.Keys;

/// <summary>`keep`: brings the authority in the operator's folder up to date.</summary>
internal static class KeepVerb
{
    public static Option<string> Folder(string? description = null) => new("--keep")
    {
        Description = description ?? "Your folder keep, which gets authority.pem and authority.key.",
        HelpName = "DIR",
        DefaultValueFactory = _ => "keep",
    };

    public static Command Create()
    {
        var (http, folder) = (SharedOptions.Http(), Folder());
        var command = new Command("keep", "Writes the authority and its key into your folder keep, so that a restore serves your clients.")
            { folder, http, KeepCheckVerb.Create(folder) };
        command.SetAction(async (parsed, cancellation) =>
        {
            var client = new KeysClient(parsed.GetValue(http)!, cancellation);
            await WriteAsync(client, new KeepFolder(parsed.GetValue(folder)!), parsed.InvocationConfiguration.Output).ConfigureAwait(false);
            return ExitCode.Ok;
        });
        return command;
    }

    /// <summary>Also ends the advice to do this.</summary>
    public static async Task<KeysDocument> WriteAsync(KeysClient client, KeepFolder keep, TextWriter output)
    {
        // Read first: a rotation that ends later has to remind the operator again.
        var keys = await client.ReadAsync().ConfigureAwait(false);
        var authority = await client.FetchAuthorityAsync().ConfigureAwait(false);
        keep.RefuseOther(authority);
        keep.Write(authority);
        output.WriteLine(authority.Key is null
            ? $"wrote {keep.AuthorityFile}. The nodes lack its key, so a restored node needs a certificate from you"
            : $"wrote {keep.AuthorityFile}, and its private key {keep.AuthorityKeyFile}");
        if (!File.Exists(keep.ArchiveKeyFile))
            output.WriteLine("Move that into the folder keep that has your archive.key, in place of what is there. A restore needs both.");
        bool isCurrent = Array.Exists(keys.Rotations, row => row is { Kind: KeyState.Authority, Stage: RotateVerb.Done });
        return isCurrent ? await client.DismissAsync(KeyState.Keep).ConfigureAwait(false) : keys;
    }
}
