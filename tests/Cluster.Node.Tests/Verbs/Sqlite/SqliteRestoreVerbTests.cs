using System.IO.Compression;
using System.Text.Json;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Sqlite;

public sealed class SqliteRestoreVerbTests : IDisposable
{
    private static readonly string Fixture = Repository.Path("tests", "fixtures", "sqlite", "ltx-v3-block");

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-restore-").FullName;

    private string Output => Path.Combine(_folder, "out.db");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("-o OUT URL", 13)]
    [InlineData("-config CONFIG -if-db-not-exists -if-replica-exists OUT", 13)]
    [InlineData("-txid 000000000000000A -integrity-check FULL -parallelism=2 -o OUT URL", 10)]
    [InlineData("--timestamp 2026-11-21T06:06:27.300000000+01:00 -o OUT URL", 2)]
    [InlineData("-exact --timestamp 2026-11-21T06:06:27.300000000+01:00 -o OUT URL", 2)]
    public async Task Restore_creates_the_requested_state_and_never_overwrites_it(string flags, int id)
    {
        Assert.StartsWith($"restored TXID {id:x16}", await RunAsync(0, $"restore {flags}"));
        Assert.Contains("already exists", await RunAsync(1, "restore -o OUT URL"));
        Assert.Contains("skipping", await RunAsync(0, "restore -if-db-not-exists -o OUT URL"));
        using var packed = new GZipStream(File.OpenRead($"{Fixture}/expected/{id:x16}.db.gz"), CompressionMode.Decompress);
        var expected = new MemoryStream();
        packed.CopyTo(expected);
        Assert.Equal(expected.ToArray(), File.ReadAllBytes(Output));
    }

    [Theory]
    [InlineData(0, "restore -dry-run -o OUT URL", "would restore TXID 000000000000000d")]
    [InlineData(0, "restore -if-replica-exists -o OUT FOLDER", "no matching backups")]
    [InlineData(0, "ltx -level all URL", "9      0000000000000001  0000000000000006")]
    [InlineData(0, "validate URL", "valid up to TXID 000000000000000d")]
    [InlineData(1, "restore -o OUT FOLDER", "no snapshots available")]
    [InlineData(1, "restore -f -o OUT FOLDER", "no snapshots available")]
    [InlineData(1, "restore URL", "-o PATH")]
    [InlineData(1, "restore -o FOLDER URL", "path of a file")]
    [InlineData(1, "restore -txid 10 -o OUT URL", "16 hexadecimal digits")]
    [InlineData(1, "restore -timestamp 2026-11-21T06:00:00 -o OUT URL", "zone")]
    [InlineData(1, "restore -exact -o OUT URL", "needs -timestamp")]
    [InlineData(1, "import -archive FOLDER URL cluster://127.0.0.1:1/app", "-archive needs -timestamp")]
    [InlineData(1, "import -nearest URL cluster://127.0.0.1:1/app", "-nearest needs -timestamp")]
    [InlineData(1, "export -timestamp 2999-01-01T00:00:00Z cluster://127.0.0.1:1/app OUT", "is in the future")]
    [InlineData(1, "export -exact -nearest -timestamp 2026-11-21T06:00:00Z cluster://127.0.0.1:1/app OUT", "both -exact and -nearest")]
    [InlineData(1, "restore -f -txid 0000000000000001 -o OUT URL", "cannot be combined")]
    [InlineData(1, "restore -f -follow-interval 0s -o OUT URL", "duration")]
    [InlineData(1, "restore -parallelism 0 -o OUT URL", "1 to 256")]
    [InlineData(1, "restore -identity CONFIG -o OUT URL", "invalid identity")]
    [InlineData(0, "query URL VALUES('a,\"',NULL,'',x'0aff',1.5)", "\"a,\"\"\",,\"\",0AFF,1.5")]
    [InlineData(0, "query -json URL VALUES(0);VALUES('é',NULL,9e999);", "{\"column1\":\"é\",\"column2\":null,\"column3\":\"Inf\"}")]
    [InlineData(0, "query -stats -txid 0000000000000002 URL SELECT*FROM[sqlite_schema]", "of TXID 0000000000000002")]
    [InlineData(1, "query -txid 00000000000000ff URL VALUES(1)", "the latest is 000000000000000d")]
    [InlineData(1, "query URL PRAGMA[user_version]=1", "readonly database")]
    [InlineData(1, "query URL SELECT*FROM[missing]", "no such table")]
    [InlineData(1, "query -f -txid 0000000000000002 URL VALUES(1)", "cannot be combined")]
    [InlineData(1, "query -f -follow-interval 0s URL VALUES(1)", "duration")]
    [InlineData(1, "query URL ;", "no SQL statement")]
    [InlineData(0, "query URL --comment\nVALUES(6*7)", "42")]
    [InlineData(1, "ltx -level 10 URL", "0 to 9")]
    [InlineData(1, "validate FOLDER", "no LTX files")]
    public async Task Queries_and_rejected_calls_explain_themselves_and_create_nothing(int exitCode, string call, string text)
    {
        Assert.Contains(text, await RunAsync(exitCode, call));
        Assert.False(File.Exists(Output));
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_link_to_a_lost_database_does_not_skip_the_restore()
    {
        File.CreateSymbolicLink(Output, $"{_folder}/target.db");
        Assert.StartsWith("restored", await RunAsync(0, "restore -if-db-not-exists -o OUT URL"));
        Assert.True(File.Exists($"{_folder}/target.db"));
    }

    [Fact]
    public async Task Validate_finds_a_damaged_file_unless_it_is_quick()
    {
        File.WriteAllText($"{Directory.CreateDirectory($"{_folder}/ltx/0").FullName}/{1:x16}-{1:x16}.ltx", "LTX1");
        await RunAsync(0, "validate -quick FOLDER");
        using var json = JsonDocument.Parse(await RunAsync(1, "validate -json FOLDER"));
        Assert.Equal("damaged", json.RootElement.GetProperty("errors")[0].GetProperty("type").GetString());
    }

    [Fact]
    public async Task A_query_that_follows_runs_again_for_a_new_state()
    {
        var states = new Queue<int>([6, 13]);
        Publish();
        var text = new FlushedWriter(Publish);
        string[] arguments = ["sqlite", "query", "-f", "-follow-interval", "1ms", "-stats", $"file://{_folder}", "PRAGMA quick_check"];
        Assert.Equal(1, await ClusterProgram.RunAsync(arguments, text, text));
        Assert.Matches("^quick_check\nok\n.* TXID 0+6 .*\nquick_check\nok\n.* TXID 0+d .*\ncluster: closed\n$", text.ToString());

        void Publish()
        {
            int last = states.Count > 0 ? states.Dequeue() : throw new IOException("closed");
            var files = Directory.GetFiles($"{Fixture}/replica", "*.ltx", SearchOption.AllDirectories);
            foreach (string file in files.Where(file => Convert.ToInt64(file[^20..^4], 16) <= last))
            {
                var copy = new FileInfo(Path.Join(_folder, Path.GetRelativePath($"{Fixture}/replica", file)));
                copy.Directory!.Create();
                if (!copy.Exists) File.Copy(file, copy.FullName);
            }
        }
    }

    private async Task<string> RunAsync(int exitCode, string call)
    {
        var paths = new Dictionary<string, string>
        {
            ["OUT"] = Output, ["URL"] = $"file://{Fixture}/replica", ["FOLDER"] = _folder, ["CONFIG"] = $"{_folder}/litestream.yml",
        };
        File.WriteAllText(paths["CONFIG"], $"dbs:\n  - path: {Output}\n    replica:\n      url: {paths["URL"]}\n");
        var text = new StringWriter();
        string[] arguments = ["sqlite", .. call.Split(' ').Select(word => paths.GetValueOrDefault(word, word))];
        Assert.True(await ClusterProgram.RunAsync(arguments, text, text) == exitCode, text.ToString());
        return text.ToString();
    }

    private sealed class FlushedWriter(Action flushed) : StringWriter
    {
        public override void Flush() => flushed();
    }
}
