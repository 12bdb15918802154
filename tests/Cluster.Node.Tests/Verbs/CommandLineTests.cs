using Cluster.Platform;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs;

public class CommandLineTests
{
    [Theory]
    [InlineData("--bogus", "--bogus")]
    [InlineData("frob", "unknown command 'frob'. See `cluster --help`.")]
    [InlineData("stauts", "Did you mean `cluster status`? See `cluster --help`.")]
    [InlineData("VERIFY --data x", "Did you mean `cluster verify`?")]
    [InlineData("restore", "Did you mean `cluster archive restore`?")]
    [InlineData("recover", "Did you mean `cluster unsafe-recover`?")]
    [InlineData("help strt", "Did you mean `cluster start`?")]
    [InlineData("archive lst", "Did you mean `cluster archive list`? See `cluster archive --help`.")]
    [InlineData("wal", "a command is missing: dump, verify.")]
    [InlineData("start --node 3", "Did you mean `--nodes`? See `cluster start --help`.")]
    [InlineData("status --http a:b", "expected HOST:PORT")]
    [InlineData("slot list --http ftp://127.0.0.1:1", "expected HOST:PORT")]
    [InlineData("archive status --http ftp://127.0.0.1:1", "expected HOST:PORT")]
    [InlineData("node --bogus", "--bogus")]
    [InlineData("node extra", "extra")]
    [InlineData("node -D", "-D")]
    [InlineData("-D cluster.nam=x", "did you mean cluster.name?")]
    [InlineData("node -D cluster.shards=many", "cluster.shards")]
    [InlineData("node --config /nowhere/x.conf", "/nowhere/x.conf")]
    [InlineData("start --nodes 0", "--nodes")]
    [InlineData("start --nodes three", "three")]
    [InlineData("start --nodes 3 -D cluster.http.port=7380", "too close for 3 nodes")]
    [InlineData("start --nodes 3 -D cluster.nam=x", "did you mean cluster.name?")]
    [InlineData("archive restore --from /nowhere --to /nowhere/x --time 2026-01-31T09:15:00", "with its zone")]
    [InlineData("archive restore --from /nowhere --to /nowhere/x --lsn 3", "SHARD:LSN")]
    [InlineData("archive restore --from /nowhere --to /nowhere/x --latest --lsn 3:1", "mutually exclusive")]
    [InlineData("archive restore --from /nowhere", "--to is missing")]
    [InlineData("archive restore --from /nowhere --into 127.0.0.1:1", "--keys PATTERN")]
    [InlineData("archive restore --from /nowhere --into 127.0.0.1:1 --keys k --replace --only-missing", "either --only-missing")]
    [InlineData("archive restore --from /nowhere --to /nowhere/x --replace", "require --into")]
    [InlineData("archive undo --from /nowhere --into 127.0.0.1:1 --since 1800000000000000 --until 1800000000000000", "--sqlite NAME")]
    [InlineData("archive undo --from /nowhere --into 127.0.0.1:1 --keys k --since 1800000000000001 --until 1800000000000000", "before")]
    [InlineData("archive undo --from /nowhere --into 127.0.0.1:1 --keys k --since 09:15 --until 1800000000000000", "--since: expected")]
    [InlineData("archive undo --from /nowhere --into 127.0.0.1:1 --keys k --bucket b --since 1 --until 1", "only one of")]
    [InlineData("archive find --from /nowhere", "--key K")]
    [InlineData("archive find --from /nowhere --command SET", "FLUSHALL")]
    public async Task A_wrong_call_is_one_line_on_stderr_and_code_2(string arguments, string named)
    {
        var output = new StringWriter();
        var errors = new StringWriter();
        int code = await ClusterProgram.RunAsync(arguments.Split(' '), output, errors);
        Assert.Equal(2, code);
        Assert.Empty(output.ToString());
        string line = errors.ToString().TrimEnd('\n');
        Assert.StartsWith("cluster: ", line);
        Assert.Contains(named, line);
        Assert.DoesNotContain('\n', line);
    }

    [Theory]
    [InlineData(4, 9, 2, "was written by a newer build")]
    [InlineData(0, 9, 1, "does not start with its magic number")]
    public async Task An_unreadable_state_file_ends_the_node_with_one_line_and_no_stack_trace(int at, byte value, int code, string named)
    {
        using var folder = new TemporaryFolder();
        new BootstrapFile(CurrentPlatform.Files, folder.Path).Save(BootstrapState.Empty);
        string path = Path.Combine(folder.Path, BootstrapFile.FileName);
        byte[] bytes = await File.ReadAllBytesAsync(path);
        bytes[at] = value;
        await File.WriteAllBytesAsync(path, bytes);
        var errors = new StringWriter();
        Assert.Equal(code, await ClusterProgram.RunAsync(["node", "--data", folder.Path], TextWriter.Null, errors));
        string line = errors.ToString().TrimEnd('\n');
        Assert.StartsWith("cluster: ", line);
        Assert.Contains(named, line);
        Assert.DoesNotContain('\n', line);
    }

    [Theory]
    [InlineData("help", "cluster [command]")]
    [InlineData("--help", "cluster [command]")]
    [InlineData("help archive restore", "cluster archive restore [options]")]
    public async Task Help_calls_the_program_cluster(string arguments, string usage)
    {
        var output = new StringWriter();
        Assert.Equal(0, await ClusterProgram.RunAsync(arguments.Split(' '), output, TextWriter.Null));
        Assert.Contains($"Usage:\n  {usage}", output.ToString());
    }

    [Fact]
    public async Task Version_is_printed_on_stdout()
    {
        var output = new StringWriter();
        Assert.Equal(0, await ClusterProgram.RunAsync(["version"], output, TextWriter.Null));
        Assert.Matches(@"^cluster \d+\.\d+\.\d+(-preview)?\nfeature levels \d+ to \d+\n$", output.ToString());
    }
}
