using System.CommandLine;
using Cluster.Node.Feeds;
using Cluster.Node.Import;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Buckets;
using Cluster.Node.Verbs.Journals;
using Cluster.Node.Verbs.Keys;
using Cluster.Node.Verbs.Offline;
using Cluster.Node.Verbs.Sqlite;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage;
using Cluster.Storage.Errors;

namespace Cluster.Node.Verbs;

/// <summary>Dispatches to the verb. A rejected invocation becomes one line on stderr and exit code 2.</summary>
internal static class ClusterProgram
{
    public static async Task<int> RunAsync(string[] arguments, TextWriter output, TextWriter errors)
    {
        output.NewLine = errors.NewLine = "\n"; // the same output on every system
        if (arguments is ["help", .. var topic]) arguments = [.. topic, "--help"];
        if (arguments is [SqliteVerb.Name, ..]) return await SqliteVerb.RunAsync(arguments, output, errors).ConfigureAwait(false);
        bool isNode = WithVerb(arguments)[0] is StartVerb.Name or StartVerb.OtherName;
        var root = new RootCommand("A sharded, replicated, durable store that speaks the Redis protocol.") { HelpName = "cluster" };
        root.Add(StartVerb.Create());
        if (!isNode) AddOtherVerbs(root, arguments);
        if (UsageError.OfVerbs(root, arguments) is { } unknown) return Refuse(errors, unknown);
        var parsed = root.Parse(WithVerb(arguments), new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0) return Refuse(errors, UsageError.Of(parsed));
        try
        {
            return await parsed.InvokeAsync(InvocationOf(output, errors)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SettingsException or DataFolderInUseException or NodeRefusedException or NewerBuildException
            or PlatformNotSupportedException or ApiErrorException)
        {
            return Refuse(errors, e.Message);
        }
        catch (StorageException e)
        {
            // A damaged file or a disk error during startup.
            Refuse(errors, e.Message);
            return ExitCode.Failed;
        }
    }

    public static InvocationConfiguration InvocationOf(TextWriter output, TextWriter errors) =>
        new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null, Output = output, Error = errors };

    /// <summary>Every verb with all its subverbs. A run builds only those that it needs.</summary>
    public static IEnumerable<Command> AllVerbs()
    {
        RootCommand root = [StartVerb.Create()];
        AddOtherVerbs(root, [BucketVerb.Name]);
        return root.Subcommands.Select(verb => verb.Name == SqliteVerb.Name ? SqliteVerb.Create([]) : verb);
    }

    /// <summary>A node starts sooner without them.</summary>
    private static void AddOtherVerbs(RootCommand root, string[] arguments)
    {
        root.Add(SecretsVerb.Create());
        root.Add(StatusVerb.Create());
        root.Add(StatusVerb.CreateNodes());
        root.Add(TokenVerb.Create());
        root.Add(RotateVerb.Create());
        root.Add(KeepVerb.Create());
        root.Add(DismissVerb.Create());
        root.Add(ConfigVerb.Create());
        root.Add(RestartVerb.Create());
        root.Add(TopVerb.Create());
        root.Add(DiagnoseVerb.Create());
        root.Add(VerifyVerb.Create());
        root.Add(RepairVerb.Create());
        root.Add(UnsafeRecoverVerb.Create());
        root.Add(WalVerb.Create());
        root.Add(ArchiveVerb.Create());
        root.Add(ImportVerb.Create());
        root.Add(ExportVerb.Create());
        root.Add(SlotVerb.Create());
        root.Add(ChangesVerb.Create());
        root.Add(JournalVerb.Create());
        root.Add(SqliteVerb.CreateEmpty());
        root.Add(arguments is [BucketVerb.Name, ..] ? BucketVerb.Create() : BucketVerb.CreateEmpty());
        foreach (var verb in ClusterVerbs.Create()) root.Add(verb);
        root.Add(ReshardVerb.Create());
        root.Add(VersionVerb.Create());
    }

    /// <summary>The default verb is `start`.</summary>
    private static string[] WithVerb(string[] arguments)
    {
        bool verb = arguments.Length > 0 && (!arguments[0].StartsWith('-') || arguments[0] is "--help" or "-h" or "-?" or "--version");
        return verb ? arguments : [StartVerb.Name, .. arguments];
    }

    private static int Refuse(TextWriter errors, string message)
    {
        errors.WriteLine($"cluster: {message.ReplaceLineEndings(" ")}");
        return ExitCode.Refused;
    }
}
