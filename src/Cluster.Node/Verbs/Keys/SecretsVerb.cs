using System.CommandLine;
using Cluster.Server.Settings.Table;
using Cluster.Server.Start;

namespace Cluster.Node.Verbs.Keys;

/// <summary>`secrets`: makes what the nodes of a new cluster share, and what its operator keeps. It replaces nothing.</summary>
internal static class SecretsVerb
{
    public static Command Create()
    {
        var to = new Option<string>("--to")
        {
            Description = $"The folder for the nodes, which {SecretSection.SecretsDir.Key} names.",
            HelpName = "DIR",
            DefaultValueFactory = _ => "secrets",
        };
        var keep = new Option<string>("--keep")
        {
            Description = "The folder for you, which gets the passwords, the archive's key and the authority.",
            HelpName = "DIR",
            DefaultValueFactory = _ => "keep",
        };
        var own = new Option<string?>("--authority")
        {
            Description = "Your own certificate authority, in PEM format.",
            HelpName = "FILE",
        };
        var command = new Command("secrets", "Makes the secrets of a new cluster whose nodes start from configuration files.")
            { to, keep, own };
        command.SetAction(parsed =>
        {
            var secrets = new SecretsFolder(FullPathOf(parsed, to));
            Run(secrets, new KeepFolder(FullPathOf(parsed, keep)), parsed.GetValue(own), parsed.InvocationConfiguration.Output);
            return ExitCode.Ok;
        });
        return command;
    }

    private static void Run(SecretsFolder secrets, KeepFolder keep, string? authorityFile, TextWriter output)
    {
        var own = authorityFile is null ? null : OwnAuthority.Read(authorityFile);
        if (secrets.IsComplete)
        {
            var held = secrets.Read().Authority;
            if (own is not null && own.Fingerprints[0] != held.Fingerprints[0])
                throw new NodeRefusedException($"--authority: {secrets.Folder} has another, which stays. Name a new folder with --to");
            output.WriteLine($"{secrets.Folder} exists, so nothing was changed");
            return;
        }

        if ((keep.Folder + Path.DirectorySeparatorChar).StartsWith(secrets.Folder + Path.DirectorySeparatorChar, StringComparison.Ordinal))
            throw new NodeRefusedException("--keep: no node may get that folder, so it cannot lie within that of --to");
        RefuseUnlessEmpty(secrets.Folder, "--to");
        if (authorityFile is null || FullPathOf(authorityFile) != keep.Folder) RefuseUnlessEmpty(keep.Folder, "--keep");
        if (own is { Key: not null }) OwnAuthority.Try(own, CertificateIssuer.HostsOf([]), $"--authority {authorityFile}", isNew: true);
        secrets.Create(keep, own ?? NodeAuthority.Create(DateTimeOffset.UtcNow));
        output.WriteLine($"secrets: copy {secrets.Folder} to every node, and name it in {SecretSection.SecretsDir.Key}");
        output.WriteLine($"credentials: {keep.Folder} has the passwords of {KeepFolder.Administrator} and {KeepFolder.Scraper}, "
            + "and authority.pem for clients");
        output.WriteLine($"keep: put {keep.Folder} in a safe place, and on no node. A restore needs all of it, and access to the archive");
    }

    private static void RefuseUnlessEmpty(string folder, string option)
    {
        if (File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any()))
            throw new NodeRefusedException($"{folder} is not empty, and may have the keys of a cluster. Name a new folder with {option}");
    }

    private static string FullPathOf(ParseResult parsed, Option<string> option) =>
        parsed.GetValue(option) is [_, ..] path ? FullPathOf(path) : throw new NodeRefusedException($"{option.Name}: the path is empty");

    private static string FullPathOf(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
}
