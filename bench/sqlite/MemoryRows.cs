using System.Diagnostics;

namespace Cluster.Bench.Sqlite;

/// <summary>The peak memory of the program while it copies, compacts and restores a whole database.</summary>
internal static class MemoryRows
{
    public static async Task RunAsync(SampleDatabase database, string program, int megabytes)
    {
        database.Fill(megabytes);
        string config = Path.Combine(database.Folder, "litestream.yml"), size = $"{database.Bytes / 1e6:F0} MB";
        File.WriteAllText(
            config, $"levels:\n- interval: 1s\ndbs:\n- path: {database.FilePath}\n  replica:\n    path: {database.Replica}\n");
        using (var replicate = new ChildProgram(program, "replicate", "-config", config))
        {
            string usage = await replicate.WatchAsync(() => database.HasLevel(1) && database.HasLevel(9));
            Console.WriteLine($"first sync, snapshot and compaction of {size}: {usage}");
        }

        using var restore = new ChildProgram(program, "restore", "-o", database.Restored, database.Replica);
        Console.WriteLine($"restore of {size}: {await restore.WatchAsync(() => File.Exists(database.Restored))}");

        // The header has counters that the replicator's own connection may advance.
        using var compare = Process.Start("cmp", ["--ignore-initial=100", database.FilePath, database.Restored]);
        await compare.WaitForExitAsync();
        if (compare.ExitCode != 0) throw new InvalidDataException("the restored database differs");
    }
}
