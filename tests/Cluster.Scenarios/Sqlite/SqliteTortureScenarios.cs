using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

/// <summary>CLUSTER_SQLITE_SEED chooses other plans; timing varies in any case.</summary>
[Trait("Tier", "3"), Trait("Needs", "python minio")]
public class SqliteTortureScenarios(ITestOutputHelper output)
{
    private const int RoundsPerDatabase = 10;

    private readonly SortedDictionary<string, int> _counts = [];

    [Fact]
    public Task Every_transaction_id_of_a_folder_restores_to_a_committed_state() => RunAsync(usesS3: false,
        [TortureFault.FullDisk, TortureFault.Kill, TortureFault.Pause, TortureFault.KillAndTruncateWal]);

    [Fact]
    public Task Every_transaction_id_of_a_bucket_restores_to_a_committed_state() => RunAsync(usesS3: true, [TortureFault.S3]);

    private static int? Variable(string name) => int.TryParse(Environment.GetEnvironmentVariable(name), out int value) ? value : null;

    private async Task RunAsync(bool usesS3, TortureFault[] plan)
    {
        var random = new Random((2 * (Variable("CLUSTER_SQLITE_SEED") ?? 1)) + (usesS3 ? 1 : 0));
        if (Scale.Long)
        {
            const int rounds = 500;
            TortureFault[] common = [.. Enum.GetValues<TortureFault>().Except([TortureFault.S3]), TortureFault.FullDisk];
            plan = usesS3
                ? random.GetItems([.. common, .. Enumerable.Repeat(TortureFault.S3, 14)], rounds / 10)
                : random.GetItems([.. common, TortureFault.None, TortureFault.Pause], rounds - (rounds / 10));
        }

        foreach (var faults in plan.Chunk(RoundsPerDatabase))
        {
            using var run = new TortureRun(random, usesS3, name => _counts[name] = _counts.GetValueOrDefault(name) + 1);
            await run.RunAsync(faults, output.WriteLine);
        }

        foreach (var (name, count) in _counts) output.WriteLine($"{count,8} {name}");
    }
}
