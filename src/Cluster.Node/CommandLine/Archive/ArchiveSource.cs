using System.CommandLine;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Node.CommandLine.Archive;

/// <summary>Options that say which archive is meant and how it is read; the same for every verb that reads one.</summary>
internal sealed class ArchiveSource
{
    private readonly Option<string> _from = new("--from") { Description = "A folder, or s3://BUCKET/PREFIX[?endpoint=URL&region=NAME&path-style=off].", HelpName = "URL", Required = true };
    private readonly Option<Guid?> _cluster = new("--cluster") { Description = "Which cluster's, if several lie there.", HelpName = "ID" };
    private readonly Option<long?> _generation = new("--generation") { Description = "Recovery generation; the newest by default.", HelpName = "N" };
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

    /// <summary>
    /// Runs the action with the archive. What Storage throws is one line and exit code 1; Ctrl+C and SIGTERM cancel.
    /// </summary>
    public Task<int> RunAsync(ParseResult parsed, string interrupted, CancellationToken cancellation, Func<OpenArchive, CancellationToken, Task<int>> action) =>
        RunAsync(parsed, interrupted, mayBeSeveral: false, cancellation, action);

    /// <summary>The same for a restore. Unless a generation is named, a moment is taken from the one that was current then.</summary>
    public Task<int> RestoreAsync(
        ParseResult parsed, RestoreRequest request, string interrupted, CancellationToken cancellation,
        Func<OpenArchive, CancellationToken, Task<int>> action) => RunAsync(parsed, interrupted, cancellation, async (archive, token) =>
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
    });

    /// <param name="parsed">The command line.</param>
    /// <param name="interrupted">What an interruption leaves.</param>
    /// <param name="mayBeSeveral">Without a name the action is run for every archive that lies there.</param>
    /// <param name="cancellation">Of the caller.</param>
    /// <param name="action">Returns the exit code; the highest counts.</param>
    public async Task<int> RunAsync(ParseResult parsed, string interrupted, bool mayBeSeveral, CancellationToken cancellation, Func<OpenArchive, CancellationToken, Task<int>> action)
    {
        var errors = parsed.InvocationConfiguration.Error;
        using var signals = new InterruptSignals(cancellation);
        try
        {
            var address = StoreAddress.Parse(parsed.GetValue(_from)!);
            var identities = Identities(parsed.GetValue(_identity)!);
            var store = address.OpenForReading(Retries);
            await using (store.ConfigureAwait(false))
            {
                var roots = await ArchiveRoots.FindAsync(store, address.Prefix, signals.Token).ConfigureAwait(false);
                var (cluster, generation) = (parsed.GetValue(_cluster), parsed.GetValue(_generation));
                var chosen = mayBeSeveral && roots.Count > 1 && cluster is null && generation is null ? roots : [ArchiveRoots.Choose(roots, address.Text, cluster, generation)];
                int code = ExitCode.Ok;
                foreach (var root in chosen)
                {
                    bool isImplied = generation is null && chosen.Count == 1;
                    List<ArchiveRoot> older = isImplied ? [.. roots.Where(other => other.Cluster == root.Cluster && other != root)] : [];
                    if (older.Count > 0)
                    {
                        await errors.WriteLineAsync($"cluster: generation {root.Generation} began with an unsafe recovery; what was before "
                            + $"is read with --generation {string.Join(" or ", older.Select(static other => other.Generation))}")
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
            await errors.WriteLineAsync($"cluster: interrupted before the end; {interrupted}").ConfigureAwait(false);
            return ExitCode.Interrupted;
        }
        catch (AgeException e) when (e.Problem == AgeProblem.NoMatch)
        {
            await errors.WriteLineAsync($"cluster: the archive is encrypted, and {(parsed.GetValue(_identity)!.Length == 0 ? "no identity was named" : "none of the identities opens it")}: add --identity FILE with the one that belongs to its recipients").ConfigureAwait(false);
            return ExitCode.Failed;
        }
        catch (StorageException e) when (e is not DataFolderInUseException)
        {
            await errors.WriteLineAsync($"cluster: {e.Message.ReplaceLineEndings(" ")}").ConfigureAwait(false);
            return ExitCode.Failed;
        }
    }

    private static List<AgeIdentity> Identities(string[] files)
    {
        var identities = new List<AgeIdentity>();
        foreach (string file in files)
        {
            try
            {
                identities.AddRange(AgeKeyFile.ParseIdentities(File.ReadAllText(file)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or AgeException)
            {
                throw new NodeRefusedException($"--identity {file}: {e.Message}");
            }
        }

        return identities;
    }
}

/// <summary>An archive that a verb reads.</summary>
internal sealed record OpenArchive(
    IObjectStore Store, StoreAddress Address, ArchiveRoot Root, IReadOnlyList<AgeIdentity> Identities, RetryPolicy Retries)
{
    /// <summary>Of the same cluster, ascending. Empty if a generation was named.</summary>
    public IReadOnlyList<ArchiveRoot> OlderGenerations { get; init; } = [];
}
