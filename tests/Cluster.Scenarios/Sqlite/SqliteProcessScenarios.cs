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
}
