using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Node.Verbs.Buckets;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Buckets;

public sealed class BucketVerbTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private string Bucket => Path.Combine(_folder.Path, "b");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Imported_lines_can_be_indexed_changed_and_exported()
    {
        const string First = """{"_id":1,"n":0.1,"at":{"$date":"2026-01-31T12:00:00Z"},"s":"é😀\n😀\"","l":{"$numberLong":"5"}}""";
        const string Second = """{"_id":2,"n":2.0}""";
        Assert.Equal("""{"imported":2}""", await ImportAsync(0, $"\uFEFF{First}\r\n\r\n  {Second}"));
        Assert.Equal($"{First}\n{Second}", await RunAsync(0, "export"));
        await RunAsync(0, "index", "-n", "--unique");
        Assert.Contains("""{"kind":"points","indexes":["-n"]""", await RunAsync(0, "explain", """{"n": 2}"""));
        Assert.Equal(Second, await RunAsync(0, "find", "--sort", "-n", "--limit", "1"));
        Assert.Contains("already has", await RunAsync(2, "update", "{}", """{"n": 5}"""));
        Assert.Equal("""{"deleted":1}""", await RunAsync(0, "delete", """{"_id": 1}"""));
        Assert.StartsWith("""{"documents":1,""", await RunAsync(0, "verify"));
        using (var file = File.OpenHandle(Bucket, access: FileAccess.Write)) RandomAccess.Write(file, [1], 10_000);
        Assert.Contains("page 1", await RunAsync(1, "verify"));
    }

    [Fact]
    public async Task Each_verb_works_on_the_collection_that_it_names()
    {
        string file = Bucket + ".json";
        await File.WriteAllTextAsync(file, """{"n": 5} {"n": 6}""");
        foreach (string name in new[] { "Order", "User" }) await RunAsync(0, "import", file, "--collection", name);
        Assert.Equal("""{"deleted":1}""", await RunAsync(0, "delete", """{"n": 5}""", "--collection", "User"));
        Assert.Equal("""{"_id":2,"n":6}""", await RunAsync(0, "export", "--collection", "User"));
        Assert.Contains("has collections", await RunAsync(2, "export"));
        Assert.Equal("""{"existed":true}""", await RunAsync(0, "drop-collection", "--collection", "User"));
        Assert.EndsWith(""","collections":["Order"]}""", await RunAsync(0, "vacuum"));
        Assert.StartsWith("""{"documents":2,""", await RunAsync(0, "status", "--collection", "Order"));
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public async Task An_import_reads_UTF16_and_names_a_wrong_encoding(string encoding)
    {
        const string Document = """{"_id":"é😀"}""";
        string file = Bucket + ".json";
        await File.WriteAllTextAsync(file, $"[\r\n{Document}\r\n]", Encoding.GetEncoding(encoding));
        await RunAsync(0, "import", file);
        Assert.Equal(Document, await RunAsync(0, "export"));
        await File.AppendAllTextAsync(file, "x");
        Assert.Contains("begins as UTF-16", await RunAsync(2, "import", file));
        await File.WriteAllTextAsync(file, Document, Encoding.Latin1);
        Assert.Contains("not UTF-8", await RunAsync(2, "import", file));
    }

    [Fact]
    public async Task A_failed_import_names_the_bad_line_and_the_imported_ones()
    {
        string line = $$"""{"pad":"{{new string('x', 3 << 20)}}"}""";
        string errors = await ImportAsync(2, $"{line}\n{line}\nname,age\n");
        Assert.Contains("lines 1 to 2 were imported", errors);
        Assert.Contains("line 3", errors);
        Assert.Equal("""{"count":2}""", await RunAsync(0, "count"));
    }

    [Fact]
    public async Task An_array_on_one_line_is_split_and_a_failure_counts_its_documents()
    {
        string large = $$"""{"pad":"{{new string('x', 1 << 20)}}"}""";
        string errors = await ImportAsync(2, $$"""[{{large}},{{large}},{"_id":1},{"_id":1}]""");
        Assert.Contains("documents 1 to 2 were imported", errors);
        Assert.Contains("(document 4)", errors);
        Assert.Equal("""{"count":2}""", await RunAsync(0, "count"));
    }

    [Fact]
    public async Task Documents_from_a_pipe_are_stored_while_it_is_open()
    {
        var pipe = new Pipe();
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        using var target = new BucketTarget(Bucket, patience.Token);
        var import = new BucketImport(target, TextWriter.Null).RunAsync(pipe.Reader.AsStream(), patience.Token);
        await pipe.Writer.WriteAsync("[\n  {},\n  {"u8.ToArray());
        while (new FileInfo(Bucket + "-wal") is not { Exists: true, Length: > 8192 }) await timer.WaitForNextTickAsync(patience.Token);
        await pipe.Writer.WriteAsync("}\n]"u8.ToArray());
        await pipe.Writer.CompleteAsync();
        Assert.Equal(2, await import);
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_import_whose_reply_is_lost_names_the_lines_in_doubt()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        await File.WriteAllTextAsync(Bucket, "{}\n{} {}\n");
        using var text = new StringWriter();
        var import = ClusterProgram.RunAsync(["bucket", "import", $"cluster://{server.LocalEndpoint}/b", Bucket], text, text);
        using (var connection = await server.AcceptSocketAsync()) await connection.ReceiveAsync(new byte[4096]);
        Assert.Equal(1, await import);
        Assert.Contains("lines 1 to 2 are in doubt: the bucket has gained either 0 or 3 documents", text.ToString());
    }

    [Fact]
    public async Task A_new_bucket_is_announced_and_a_duplicate_is_reported_with_its_line()
    {
        Assert.Equal("""{"created":true,"newBucket":true}""", await RunAsync(0, "index", "n", "--unique"));
        Assert.Contains("line 3: the unique index n", await ImportAsync(2, "[{\"n\":1},{\"n\":2},{\"n\":3}]\n\n{\"n\":2}\n{}"));
    }

    [Theory]
    [InlineData("FILTER cannot be ''", "delete", "")]
    [InlineData("there is no file", "find")]
    [InlineData("invalid JSON at byte 2", "find", "{a: 1}")]
    [InlineData("--uniq", "index", "--uniq")]
    [InlineData("at least 0", "find", "--limit", "-1")]
    public async Task A_wrong_invocation_is_refused_and_creates_nothing(string message, string verb, params string[] rest)
    {
        Assert.Contains(message, await RunAsync(2, verb, rest));
        Assert.False(File.Exists(Bucket));
    }

    private Task<string> ImportAsync(int exitCode, string text)
    {
        File.WriteAllText(Bucket + ".ndjson", text);
        return RunAsync(exitCode, "import", Bucket + ".ndjson");
    }

    private async Task<string> RunAsync(int exitCode, string verb, params string[] rest)
    {
        using var text = new StringWriter();
        Assert.True(await ClusterProgram.RunAsync(["bucket", verb, Bucket, .. rest], text, text) == exitCode, text.ToString());
        return text.ToString().TrimEnd();
    }
}
