using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

public class SqliteProcessScenarios
{
    [Fact, Trait("Tier", "2")]
    public async Task A_signal_goes_to_the_child_and_its_last_commit_is_replicated()
    {
        using var folder = new Folder();
        string database = $"{folder.Path}/app.db", replica = $"file://{folder.Path}/replica", copy = $"{folder.Path}/copy.db";
        File.WriteAllText($"{folder.Path}/app.sh", $"""
            trap 'sqlite3 {database} "CREATE TABLE last AS SELECT 42"; exit 7' TERM
            echo serving
            while true; do read -t 0.1; done
            """);
        using var replicator = new ReplicatorProcess($"{folder.Path}/socket", "-exec", $"bash {folder.Path}/app.sh", database, replica);
        await replicator.StartAsync();
        await replicator.PrintsAsync("serving");
        replicator.Process.Send(Signal.Terminate);
        Assert.Equal(7, await replicator.Process.ExitCodeAsync());
        Assert.False(File.Exists($"{folder.Path}/socket"));

        Shell.Run(NodeProcess.DefaultProgram, "sqlite", "restore", "-o", copy, replica);
        Assert.Equal("42\n"u8.ToArray(), Tool.Run("sqlite3", [], copy, "SELECT * FROM last"));
    }

    [Fact, Trait("Tier", "3")]
    public void A_database_that_is_mounted_without_its_folder_is_refused_and_keeps_its_journal_mode()
    {
        using var folder = new Folder();
        string database = $"{folder.Path}/app.db", mounted = $"{folder.Path}/mounted here.db";
        Shell.Run("sqlite3", database, "CREATE TABLE t(v)");
        File.WriteAllBytes(mounted, []);
        const string Script = """mount --bind "$1" "$2" && exec "$3" sqlite replicate -once "$2" "$4" """;
        string? failure = Shell.Try(
            "unshare", "-rm", "sh", "-c", Script, "sh", database, mounted, NodeProcess.DefaultProgram, $"{folder.Path}/replica");
        Assert.Contains("mount its whole folder", failure);
        Assert.Equal("delete\n"u8.ToArray(), Tool.Run("sqlite3", [], database, "PRAGMA journal_mode"));
    }
}
