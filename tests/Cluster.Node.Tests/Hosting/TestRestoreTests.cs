using System.Buffers;
using System.Text;
using Cluster.Node.Configuration;
using Cluster.Scenarios.Harness;
using Cluster.Server.Http.Metrics;
using Cluster.Storage.Archive.Verify;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

public sealed class TestRestoreTests
{
    private static readonly ArchiveRoot Root = new("", new Guid("7865e2f92a2e4edb973c0b7c0bb0f764"), 0);

    [Theory, Trait("Tier", "2")]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task An_empty_archive_is_a_failure_only_if_it_stays_empty(bool isFilled, int failures)
    {
        using TemporaryFolder archive = new(), data = new();
        string[] settings = [$"cluster.archive.url=\"{archive.Path}\"", "cluster.archive.test-restore-interval=24h"];
        var (log, looks) = (new LogSignals(), 0);
        await using var test = TestRestore.Start(SettingsLoader.Load([], settings, null).Settings.Archive!, Root, data.Path, Leads, log)!;

        var verdict = await Task.WhenAny(log.Informed, log.Reported).WaitAsync(Poll.Patience);
        Assert.Same(isFilled ? log.Informed : log.Reported, verdict);
        Assert.True(log.Warned.IsCompleted);
        var metrics = new ArrayBufferWriter<byte>();
        test.WriteMetrics(new PrometheusWriter(metrics));
        Assert.Contains($"\ncluster_archive_test_restore_failures_total {failures}\n", Encoding.UTF8.GetString(metrics.WrittenSpan));

        bool Leads()
        {
            if (++looks != 2 || !isFilled) return true;
            string source = Repository.Path("tests/fixtures/archive-v1-clock-ahead");
            foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
            {
                string copy = Path.Combine(archive.Path, Path.GetRelativePath(source, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }

            return true;
        }
    }
}
