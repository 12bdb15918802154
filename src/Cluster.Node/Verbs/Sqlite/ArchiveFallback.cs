using System.CommandLine;
using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Archive;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>The flags with which an exact restore turns to the cluster's archive, when the shard no longer has its moment.</summary>
internal sealed class ArchiveFallback
{
    private readonly Option<string> _url = new("--archive")
    {
        Description = "With -timestamp: the cluster's archive, for a moment that the cluster no longer has.", HelpName = "URL",
    };

    private readonly Option<string> _identity = new("--archive-identity")
    {
        Description = "The age key file of an encrypted archive.", HelpName = "FILE",
    };

    public ArchiveFallback(Command addTo)
    {
        addTo.Add(_url);
        addTo.Add(_identity);
    }

    /// <summary>Whether the flags name an archive. Throws if they do not fit the rest of the command.</summary>
    public bool IsGiven(ParseResult parsed, SqliteRestoreOptions at, string source)
    {
        bool isGiven = parsed.GetValue(_url) is not null;
        if (!isGiven && parsed.GetValue(_identity) is not null) throw new SettingsException("-archive-identity needs -archive");
        return isGiven && !(at.IsExact && HttpPageLog.IsUrl(source))
            ? throw new SettingsException("-archive needs -timestamp without -nearest, and a source of the form cluster://HOST:PORT/NAME")
            : isGiven;
    }

    /// <summary>Restores the database's log to a temporary folder, and the database from that.</summary>
    public async Task<SqliteRestorePlan> RestoreAsync(
        ParseResult parsed, string source, string path, SqliteRestoreOptions at, CancellationToken cancellation)
    {
        // The archive's verbs know how to choose its cluster and generation for a moment, and how to report their errors.
        var (arguments, reading) = (new ArchiveArguments(), new Command("restore"));
        arguments.AddTo(reading);
        string[] identity = parsed.GetValue(_identity) is { } file ? [$"--identity={file}"] : [];
        var request = RestoreRequest.AtTime((at.Timestamp!.Value - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
        string name = Uri.UnescapeDataString(source.TrimEnd('/').Split('/')[^1]);
        SqliteRestorePlan? plan = null;
        reading.SetAction((own, token) => arguments.RestoreAsync(own, request, "nothing was changed", token, RestoreFromAsync));
        var output = new InvocationConfiguration
        {
            Error = parsed.InvocationConfiguration.Error, EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null,
        };
        await reading.Parse([$"--from={parsed.GetValue(_url)}", .. identity]).InvokeAsync(output, cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return plan ?? throw new SettingsException("the archive has not given that state either; nothing was changed");

        async Task<int> RestoreFromAsync(OpenArchive archive, CancellationToken token)
        {
            var moment = new ArchivedMoment(archive, request, parsed.InvocationConfiguration.Error);
            plan = await ArchivedDatabase.RestoreAsync(moment, name, path, token).ConfigureAwait(false);
            return ExitCode.Ok;
        }
    }
}
