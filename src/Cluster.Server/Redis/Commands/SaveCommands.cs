using System.Text;
using Cluster.Actors.Archive;
using Cluster.Commands.Protocol;
using Cluster.Server.Http.Documents;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// Redis's commands and fields for backups, which here describe the archive. A save replies only when it is complete: a script may poll
/// another node afterwards, which knows nothing of it.
/// </summary>
internal static class SaveCommands
{
    private const string NoArchive = "there is no backup, because archiving is off: set cluster.archive.url";

    public static void Save(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count > 2 || (arguments.Count == 2 && !arguments.Is(1, "SCHEDULE"u8))) router.Fail("ERR syntax error"u8);
        else if (router.Backend is not { } backend) router.Fail(router.Services.Loading);
        else if (backend.Archive is not { } archive) router.Fail("ERR " + NoArchive);
        else
        {
            // Clients compare these texts.
            string done = arguments.Is(0, "SAVE"u8) ? "+OK"
                : arguments.Is(0, "BGSAVE"u8) ? "+Background saving started" : "+Background append only file rewriting started";
            router.Round.EndWithReplyOf(async () =>
            {
                // LASTSAVE has whole seconds, and a restore to it must have all writes before this command.
                long nextSecond = (backend.Router.LatestTimeOfDay / TimeSpan.MicrosecondsPerSecond) + 1;
                string? problem = await archive.Saves.SaveAsync(nextSecond * TimeSpan.MicrosecondsPerSecond).ConfigureAwait(false);
                string reply = problem is null ? done : $"-ERR the archive cannot restore this moment: {problem.ReplaceLineEndings(" ")}";
                return Encoding.UTF8.GetBytes(reply + "\r\n");
            });
        }
    }

    public static void LastSave(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var saves = router.Services.Backend?.Archive?.Saves;
        saves?.Refresh();
        output.Integer((saves?.SavedTime ?? 0) / TimeSpan.MicrosecondsPerSecond);
    }

    /// <summary>The section `persistence` of INFO.</summary>
    public static void Info(RespServices services, Action<string, object> line)
    {
        var (backend, archive) = (services.Backend, services.Backend?.Archive);
        string? problem = backend is null ? "the node is starting" : archive is null ? NoArchive : archive.Saves.Problem;
        string status = problem is null ? "ok" : "err";
        var shards = backend?.Directory.Counted;
        long unsaved = shards?.Sum(cell => Math.Max(0, cell.CommitLsn - (archive?.Saves.SavedLsn(cell.Shard) ?? 0))) ?? 0;
        line("loading", backend is null ? 1 : 0);
        line("rdb_changes_since_last_save", archive is null ? Math.Max(1, unsaved) : unsaved);
        line("rdb_bgsave_in_progress", archive?.Saves.IsRunning == true ? 1 : 0);
        line("rdb_last_save_time", (archive?.Saves.SavedTime ?? 0) / TimeSpan.MicrosecondsPerSecond);
        line("rdb_last_bgsave_status", status);
        line("aof_enabled", 1);
        line("aof_rewrite_in_progress", 0);
        line("aof_rewrite_scheduled", 0);
        line("aof_last_bgrewrite_status", status);
        line("aof_last_write_status", status);
        if (backend is not null) line("archive_state", ArchiveDocument.StateOf(archive, archive?.Report ?? ArchiveReport.None));
        // Some clients split a line at each colon.
        if (problem is not null) line("archive_problem", problem.ReplaceLineEndings(" ").Replace(':', ';'));
    }
}
