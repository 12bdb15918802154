using System.CommandLine;
using Cluster.Storage;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite …`: the verbs of Litestream, with its single-dash flags and its exit code 1 for every error.</summary>
internal static class SqliteVerb
{
    public const string Name = "sqlite";

    /// <summary>The group without its verbs, so that other commands load nothing of SQLite.</summary>
    public static Command CreateEmpty() => new(Name, "Replicates and restores SQLite databases. Flags work with one dash or two.");

    /// <summary>A replicator gets no other verbs, because the libraries that they load would stay in its memory.</summary>
    public static Command Create(string[] arguments)
    {
        var group = CreateEmpty();
        group.Add(ReplicateVerb.Create());
        if (arguments is [_, "replicate", ..]) return group;
        group.Add(SqliteRestoreVerb.Create());
        group.Add(SqliteQueryVerb.Create());
        group.Add(SqliteLtxVerb.Create());
        group.Add(SqliteValidateVerb.Create());
        foreach (var verb in DatabaseVerbs.Create().Concat(ControlVerbs.Create())) group.Add(verb);
        foreach (var verb in ClusterDatabaseVerbs.Create().Concat(FileVerbs.Create())) group.Add(verb);
        group.Add(VersionVerb.Create());
        return group;
    }

    public static async Task<int> RunAsync(string[] arguments, TextWriter output, TextWriter errors)
    {
        var root = new RootCommand { HelpName = "cluster" };
        root.Add(Create(arguments));
        if (arguments is [_, "help", .. var topic]) arguments = [Name, .. topic, "--help"];
        try
        {
            if (UsageError.OfVerbs(root, arguments) is { } unknown) throw new SettingsException(unknown);
            var parser = new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = false };
            var parsed = root.Parse(NormalizeFlags(root, arguments), parser);
            if (parsed.Errors.Count > 0) throw new SettingsException(UsageError.Of(parsed));
            return await parsed.InvokeAsync(ClusterProgram.InvocationOf(output, errors)).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOperatingError(e))
        {
            errors.WriteLine($"cluster: {e.Message.ReplaceLineEndings(" ")}");
            return ExitCode.Failed;
        }
    }

    /// <summary>A fault of the input or the environment. Its message needs no stack trace.</summary>
    public static bool IsOperatingError(Exception e) => e is SettingsException or StorageException or IOException or InvalidDataException
        or UnauthorizedAccessException or FormatException or NodeRefusedException or PlatformNotSupportedException;

    /// <summary>Gives each flag the dashes that it was declared with. The parser alone would take an unknown flag for a path.</summary>
    private static string[] NormalizeFlags(Command command, string[] arguments)
    {
        string[] words = [.. arguments];
        for (int i = 0; i < words.Length && words[i] != "--"; i++)
        {
            if (words[i] is not ['-', _, ..])
            {
                command = command.Subcommands.FirstOrDefault(verb => verb.Name == words[i] || verb.Aliases.Contains(words[i])) ?? command;
                continue;
            }

            string flag = words[i].Split('=')[0], name = flag.TrimStart('-'), value = words[i][flag.Length..];
            if (flag.Any(char.IsWhiteSpace) && words[i].Contains('\n')) continue; // SQL that begins with a comment
            if (name is "h" or "help" or "?") return [.. words[..i], "--help"];
            var option = command.Options.FirstOrDefault(known => known.Aliases.Append(known.Name).Any(form => form.TrimStart('-') == name))
                ?? throw new SettingsException(UsageError.OfOption(command, flag));
            words[i] = option.Name + value;
            if (value.Length == 0 && option.ValueType != typeof(bool)) i++;
        }

        return words;
    }
}
