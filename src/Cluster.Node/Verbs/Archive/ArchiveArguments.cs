using System.CommandLine;
using System.Text;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Platform.Files;
using Cluster.Server.Api.Verbs;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Errors;

namespace Cluster.Node.Verbs.Archive;

/// <summary>The options that select and open an archive, shared by every verb that reads one.</summary>
internal sealed class ArchiveArguments
{
    /// <summary>In place of a URL, for a verb that a node runs: the standard input has an <see cref="ArchiveAccess"/>.</summary>
    public const string OnInput = "input:";

    private readonly Option<string> _from = new("--from")
    {
        Description = "A folder, abs://ACCOUNT@CONTAINER/PREFIX, gs://BUCKET/PREFIX, "
            + "or s3://BUCKET/PREFIX[?endpoint=URL&region=NAME&path-style=off].",
        HelpName = "URL",
        Required = true,
    };
    private readonly ClusterIdOption _cluster = new()
    {
        Description = "Cluster id, if the location holds archives of several clusters. "
            + "After a restore, the default is the one whose cluster.archive.replaces lists the others.",
    };
    private readonly Option<long?> _generation = new("--generation")
    {
        Description = "Recovery generation; the newest by default.",
        HelpName = "N",
    };
    private readonly Option<string[]> _identity = new("--identity")
    {
        Description = "A file of age identities, for an encrypted archive; may be repeated.",
        HelpName = "FILE",
        DefaultValueFactory = _ => [],
    };

    public RetryPolicy Retries { get; } = new();

    public void AddTo(Command command)
    {
        command.Add(_from);
        command.Add(_cluster);
        command.Add(_generation);
        command.Add(_identity);
    }

    public bool NamesGeneration(ParseResult parsed) => parsed.GetValue(_generation) is not null;

    /// <summary>Runs the action on the archive. A storage exception becomes one line and exit code 1. Ctrl+C and SIGTERM cancel.</summary>
    public Task<int> RunAsync(
        ParseResult parsed, string interrupted, CancellationToken cancellation, Func<OpenArchive, CancellationToken, Task<int>> action) =>
        RunAsync(parsed, interrupted, mayBeSeveral: false, cancellation, action);

    /// <summary>Runs a restore action. Unless a generation is given, it uses the one that was current at the target time.</summary>
    public Task<int> RestoreAsync(
        ParseResult parsed, RestoreRequest request, string interrupted, CancellationToken cancellation,
        Func<OpenArchive, CancellationToken, Task<int>> action) => RunAsync(
        parsed, interrupted, mayBeSeveral: false, cancellation, async (archive, token) =>
    {
        var root = request.Time is { } time
            ? await RestoreGeneration.AtAsync(
                archive.Store, [.. archive.OlderGenerations, archive.Root], time, archive.Identities, Retries, token).ConfigureAwait(false)
            : archive.Root;
        if (root != archive.Root)
        {
            string note = $"cluster: {request} is before that recovery: using generation {root.Generation}; "
                + $"--generation {archive.Root.Generation} reads the newest";
            await parsed.InvocationConfiguration.Error.WriteLineAsync(note).ConfigureAwait(false);
        }

        return await action(archive with { Root = root }, token).ConfigureAwait(false);
    }, request.Time);

    /// <param name="parsed">The command line.</param>
    /// <param name="interrupted">Describes the state after an interruption.</param>
    /// <param name="mayBeSeveral">If no archive is selected, runs the action for each one at the location.</param>
    /// <param name="cancellation">The caller's token.</param>
    /// <param name="action">Returns an exit code. The highest is returned.</param>
    /// <param name="time">The target of a restore, in µs since 1970.</param>
    public async Task<int> RunAsync(
        ParseResult parsed, string interrupted, bool mayBeSeveral, CancellationToken cancellation,
        Func<OpenArchive, CancellationToken, Task<int>> action, long? time = null)
    {
        var errors = parsed.InvocationConfiguration.Error;
        using var signals = new StopSignals(cancellation);
        try
        {
            var (address, identities) = ReadAccess(parsed);
            if (address.Doubt is { } doubt) await errors.WriteLineAsync($"cluster: --from {doubt}").ConfigureAwait(false);
            var store = address.OpenForReading(Retries);
            await using (store.ConfigureAwait(false))
            {
                var roots = await ArchiveRoots.FindAsync(store, address.Prefix, signals.Token).ConfigureAwait(false);
                var (cluster, generation) = (parsed.GetValue(_cluster), parsed.GetValue(_generation));
                var fitting = roots.Where(root => generation is null || root.Generation == generation);
                if (cluster is null && !(mayBeSeveral && generation is null) && fitting.DistinctBy(root => root.Cluster).Count() > 1)
                {
                    var clusters = await ArchivedCluster.ReadAsync(store, roots, Retries, signals.Token).ConfigureAwait(false);
                    cluster = Choose(clusters, time, address, errors);
                }

                var chosen = mayBeSeveral && roots.Count > 1 && cluster is null && generation is null
                    ? roots
                    : [ArchiveRoots.Choose(roots, address.Text, cluster, generation)];
                int code = ExitCode.Ok;
                foreach (var root in chosen)
                {
                    bool isImplied = generation is null && chosen.Count == 1;
                    List<ArchiveRoot> older = isImplied ? [.. roots.Where(other => other.Cluster == root.Cluster && other != root)] : [];
                    if (older.Count > 0)
                    {
                        await errors.WriteLineAsync($"cluster: generation {root.Generation} began with an unsafe recovery; "
                            + "read earlier history with --generation "
                            + $"{string.Join(" or ", older.Select(static other => other.Generation))}")
                                .ConfigureAwait(false);
                    }

                    var archive = new OpenArchive(store, address, root, identities, Retries) { OlderGenerations = older };
                    code = Math.Max(code, await action(archive, signals.Token).ConfigureAwait(false));
                }

                return code;
            }
        }
        catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
        {
            await errors.WriteLineAsync($"cluster: interrupted; {interrupted}").ConfigureAwait(false);
            return ExitCode.Interrupted;
        }
        catch (AgeException e) when (e.Problem == AgeProblem.NoMatch && parsed.GetValue(_from) == OnInput)
        {
            await errors.WriteLineAsync("cluster: that key does not open the archive").ConfigureAwait(false);
            return ExitCode.Failed;
        }
        catch (AgeException e) when (e.Problem == AgeProblem.NoMatch)
        {
            await errors.WriteLineAsync("cluster: the archive is encrypted, and "
                + $"{(parsed.GetValue(_identity)!.Length == 0 ? "no identity was given" : "none of the identities opens it")}: "
                + "add --identity FILE with the identity of one of its recipients").ConfigureAwait(false);
            return ExitCode.Failed;
        }
        catch (StorageException e) when (e is not DataFolderInUseException)
        {
            await errors.WriteLineAsync($"cluster: {e.Message.ReplaceLineEndings(" ")}").ConfigureAwait(false);
            return ExitCode.Failed;
        }
    }

    private (StoreAddress Address, List<AgeIdentity> Identities) ReadAccess(ParseResult parsed)
    {
        string url = parsed.GetValue(_from)!;
        if (url != OnInput) return (StoreAddress.Parse(url), Identities(parsed.GetValue(_identity)!));
        var access = ApiJson.Read<ArchiveAccess>(Encoding.UTF8.GetBytes(Console.In.ReadToEnd()));
        return (StoreAddress.Parse(access.Url).With(access.AccessKey, access.SecretKey), [.. access.Identities.Select(AgeIdentity.Parse)]);
    }

    private static Guid Choose(List<ArchivedCluster> all, long? time, StoreAddress address, TextWriter errors)
    {
        var chosen = ArchivedCluster.Choose(all, time is { } micros ? DateTimeOffset.UnixEpoch.AddMicroseconds(micros) : null)
            ?? throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", address.Text,
                $"several clusters are archived there; select one with --cluster: {string.Join(", ", all)}. "
                + "If one has replaced the others, list their ids in its cluster.archive.replaces");
        errors.WriteLine($"cluster: using cluster {chosen}; --cluster selects {string.Join(" or ", all.Where(other => other != chosen))}");
        return chosen.Id;
    }

    /// <param name="option">The one that has led to the files, for a message.</param>
    /// <exception cref="NodeRefusedException">A file cannot be read, or has no keys.</exception>
    public static List<AgeIdentity> Identities(string[] files, string option = "--identity")
    {
        var identities = new List<AgeIdentity>();
        foreach (string file in files)
        {
            try
            {
                identities.AddRange(AgeKeyFile.ParseIdentities(TextFile.Read(file)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or AgeException)
            {
                throw new NodeRefusedException($"{option} {file}: {e.Message}");
            }
        }

        return identities;
    }
}

/// <summary>An archive that a verb reads.</summary>
internal sealed record OpenArchive(
    IObjectStore Store, StoreAddress Address, ArchiveRoot Root, IReadOnlyList<AgeIdentity> Identities, RetryPolicy Retries)
{
    /// <summary>Earlier generations of the same cluster, ascending. Empty if a generation was specified.</summary>
    public IReadOnlyList<ArchiveRoot> OlderGenerations { get; init; } = [];

    /// <summary>Lists the archive.</summary>
    /// <param name="known">An earlier listing, whose side objects need not be read again.</param>
    public async Task<RestorePlanSession> PlanningAsync(CancellationToken cancellation, ArchiveCatalog? known = null)
    {
        var catalog = await ArchiveCatalog.ReadAsync(Store, Root, Retries, known, cancellation).ConfigureAwait(false);
        return new RestorePlanSession(Store, catalog, Identities, Retries);
    }
}
