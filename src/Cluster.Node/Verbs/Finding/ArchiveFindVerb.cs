using System.CommandLine;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Archive;

namespace Cluster.Node.Verbs.Finding;

/// <summary>`archive find`: lists the changes of some data, and prints the times for an undo or a restore of the last one.</summary>
internal static class ArchiveFindVerb
{
    private const string Database = "--db";

    private static readonly string[] Subjects = ["--key", "--command", "--keys", "--bucket", "--sqlite", "--journal"];
    private static readonly string[] Parts = ["--collection", "--table", "--actor"];

    public static Command Create()
    {
        var source = new ArchiveArguments();
        var data = new DataOptions();
        var key = new Option<string?>("--key") { Description = "Prints every change of this key.", HelpName = "K" };
        var commandName = new Option<string?>("--command")
        {
            Description = "FLUSHALL or FLUSHDB prints each flush of the database, and SWAPDB each swap.",
            HelpName = "NAME",
        };
        var since = new Option<string?>("--since") { Description = "Ignores changes before this time.", HelpName = "T" };
        var until = new Option<string?>("--until") { Description = "Ignores changes after this time.", HelpName = "T" };
        var scratch = new Option<string?>("--to") { Description = "The place for temporary files.", HelpName = "DIR" };
        var json = SharedOptions.Json();
        var command = new Command("find", "Lists the changes of keys, documents or rows, or the deletions of events. Prints the times "
            + "with which you can undo the last one, or restore to just before it.") { key, commandName };
        data.AddTo(command);
        command.Options.Single(option => option.Name == Database).Description =
            "The database of --key or --command (default 0), or of --keys (default all).";
        foreach (var option in (Option[])[since, until, scratch, json]) command.Add(option);
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var finderOf = Choose(parsed, data, parsed.GetValue(key), parsed.GetValue(commandName));
            long from = parsed.GetValue(since) is { } after ? RestoreTime.Parse(after, since.Name) : long.MinValue;
            long through = parsed.GetValue(until) is { } before ? RestoreTime.Parse(before, until.Name) : long.MaxValue;
            return source.RunAsync(parsed, "nothing was changed", cancellation, async (archive, token) =>
            {
                var catalog = await ArchiveCatalog.ReadAsync(archive.Store, archive.Root, archive.Retries, token).ConfigureAwait(false);
                var planning = new RestorePlanSession(archive.Store, catalog, archive.Identities, archive.Retries);
                using var finder = finderOf(new EarlierState(archive, planning, parsed.GetValue(scratch)));
                var ends = catalog.KnownEnds();
                long lastRecord = long.CreateSaturating((Int128)through + finder.LeadMax);
                var missing = await ChangeSearch.RunAsync(
                    planning,
                    listed => new(archive.Store, listed, archive.Identities, archive.Retries)
                    {
                        From = from, Through = lastRecord, Ends = ends, Keys = finder.Keys,
                        Database = finder.Database, DatabaseCount = finder.DatabaseCount,
                    },
                    finder.ShardsIn(catalog), finder.Key, change => finder.TakeAsync(change, token), token).ConfigureAwait(false);

                var changes = finder.Finish().FindAll(one => one.First.Time >= from && (one.First.Earliest ?? one.First.Time) <= through);
                var notes = parsed.GetValue(json) ? TextWriter.Null : parsed.InvocationConfiguration.Error;
                var advice = await FindAdvice.OfAsync(finder, changes, planning, notes.WriteLine, token).ConfigureAwait(false);
                var report = new FindReport(changes, missing, advice);
                if (parsed.GetValue(json)) report.WriteJson(parsed.InvocationConfiguration.Output);
                else report.Write(parsed.InvocationConfiguration.Output, notes);
                return changes.Count > 0 && missing.Count == 0 ? ExitCode.Ok : ExitCode.Failed;
            });
        });
        return command;
    }

    /// <exception cref="NodeRefusedException">The options do not fit together.</exception>
    private static Func<EarlierState, Finder> Choose(ParseResult parsed, DataOptions data, string? key, string? command)
    {
        bool IsGiven(string option) => parsed.GetResult(option) is { Tokens.Count: > 0 };
        if (Subjects.Count(IsGiven) != 1)
            throw new NodeRefusedException($"specify one of --key K, --command FLUSHALL, {DataOptions.Kinds}");
        if (key is null && command is null)
        {
            var named = data.Read(parsed)!;
            return earlier => FinderOf(named, earlier);
        }

        if (Parts.FirstOrDefault(IsGiven) is { } part) throw new NodeRefusedException($"{part} does not go with --key or --command");
        int? database = parsed.GetValue<int?>(Database);
        if (key is not null) return _ => new OneKeyFinder(key, database ?? 0);
        return command!.ToUpperInvariant() switch
        {
            "FLUSHALL" or "FLUSHDB" => _ => new FlushFinder(database, wantsSwaps: false),
            "SWAPDB" => _ => new FlushFinder(database, wantsSwaps: true),
            _ => throw new NodeRefusedException(
                $"--command: only FLUSHALL, FLUSHDB and SWAPDB can be searched for, not {command}; use --key to search for a key"),
        };
    }

    private static Finder FinderOf(NamedData named, EarlierState earlier) => named switch
    {
        NamedData.Keys keys => new PatternFinder(keys),
        NamedData.Documents documents => new DocumentFinder(documents, earlier),
        NamedData.Rows rows => new RowFinder(rows, earlier),
        _ => new EventFinder((NamedData.Events)named, earlier),
    };
}
