using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Commands.Dump;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

/// <summary>The archive verbs on a golden archive whose node ran two days ahead for a while (tests/fixtures/SOURCES.md).</summary>
public sealed class ArchiveVerbTests : IDisposable
{
    private const string Before = "1798151571461860";
    private const string During = "1798151589377379";
    private const string Paid = "1798151601958341";
    private const string Sent = "1798151623993476";

    private readonly TemporaryFolder _folder = new();

    public ArchiveVerbTests()
    {
        string golden = Repository.Path("tests", "fixtures", "archive-v1-clock-ahead");
        foreach (string file in Directory.GetFiles(golden, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(Url, Path.GetRelativePath(golden, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    private string Url => Path.Combine(_folder.Path, "archive");

    private string To => Path.Combine(_folder.Path, "to");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData($"--time {Before}", "before 1, order NEW")]
    [InlineData($"--time {During} --if-uncertain earlier", "before 1, order NEW")]
    [InlineData($"--time {During} --if-uncertain later", "ahead 2, before 1, lease 1 PXAT 1798155189378, order PAID")]
    [InlineData($"--time {Paid}", "ahead 2, before 1, lease 1 PXAT 1798155201959, order PAID")]
    [InlineData($"--time {Sent}", "ahead 2, before 1, lease 1 PXAT 1798155223994, order SENT")]
    [InlineData("--latest --keep-expired", "ahead 2, before 1, lease 1, order SENT")]
    public async Task Keys_of_a_moment_are_written_through_a_redirect_and_expire_in_true_time(string target, string expected)
    {
        await using var leader = new ScriptedNode();
        await using var follower = new ScriptedNode($"-MOVED 1 {leader.Address}");
        await RunAsync(0, ["restore", .. target.Split(' '), "--keys", "*", "--into", follower.Address, "--to", To]);
        Assert.Equal(expected, string.Join(", ", leader.Sets.Order(StringComparer.Ordinal)));
        Assert.False(Directory.Exists(To));
    }

    [Fact]
    public async Task A_moment_among_wrongly_stamped_writes_is_refused_and_named()
    {
        Assert.Contains("--if-uncertain earlier", await RunAsync(1, "restore", "--time", During, "--to", To));
        Assert.Contains("UNCERTAIN", await RunAsync(0, "list"));
        Assert.Contains("wrong clock", await RunAsync(0, "verify"));
    }

    [Fact]
    public async Task List_shows_the_records_before_the_newest_snapshot_too() =>
        Assert.Matches(@"shard-1 +1 to 20 ", await RunAsync(0, "list"));

    [Fact]
    public async Task The_moment_that_find_suggests_is_before_the_last_change()
    {
        string[] suggested = (await RunAsync(0, "find", "--key", "order")).Split("cluster archive ")[^1].Split(' ')[..^1];
        await using var node = new ScriptedNode();
        await RunAsync(0, [.. suggested, "--keys", "order", "--into", node.Address]);
        Assert.Equal(["order PAID"], node.Sets);
    }

    [Fact]
    public async Task Find_and_follow_fail_and_name_missing_records()
    {
        File.Delete(Directory.GetFiles(Url, "*.tail.lz4", SearchOption.AllDirectories).Order(StringComparer.Ordinal).ElementAt(5));
        Assert.Contains("NOT SEARCHED: records 16 to 20 of shard-1", await RunAsync(1, "find", "--key", "order"));
        Assert.Contains("records 16 to 20 of shard-1", await RunAsync(1, "follow", "--once", "--to", To));
    }

    [Fact]
    public async Task A_shard_that_left_no_trace_in_the_archive_fails_the_restore()
    {
        string root = Directory.GetDirectories(Directory.GetDirectories(Url)[0])[0];
        File.Delete(Directory.GetFiles(root, "*.info").Single());
        foreach (string name in (string[])["shard-1", "leases", "tails"]) Directory.Delete(Path.Combine(root, name), recursive: true);
        Assert.Contains("a whole shard may be missing", await RunAsync(1, "restore", "--to", To));
        Assert.Contains("had 2 shards", await RunAsync(1, "restore", "--to", To, "--accept-gap"));
    }

    private async Task<string> RunAsync(int expected, params string[] arguments)
    {
        var text = new StringWriter();
        int code = await ClusterProgram.RunAsync(["archive", .. arguments, "--from", Url], text, text);
        Assert.True(code == expected, $"exit code {code}: {text}");
        return text.ToString();
    }

    /// <summary>A node without keys at the time of the golden archive. It serves one connection after the other.</summary>
    private sealed class ScriptedNode : IAsyncDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
        private readonly CancellationTokenSource _ending = new();
        private readonly Task _serving;

        /// <param name="redirect">The reply to all commands on keys, if it does not serve them itself.</param>
        public ScriptedNode(string? redirect = null)
        {
            _listener.Start();
            _serving = Task.Run(() => ServeAsync(redirect));
        }

        public string Address => _listener.LocalEndpoint.ToString()!;

        public ConcurrentQueue<string> Sets { get; } = new();

        public async ValueTask DisposeAsync()
        {
            await _ending.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _serving);
            _listener.Dispose();
            _ending.Dispose();
        }

        private async Task ServeAsync(string? redirect)
        {
            while (true)
            {
                using var client = await _listener.AcceptTcpClientAsync(_ending.Token);
                var input = new ByteSource(client.GetStream());
                while (!input.Peek(1).IsEmpty)
                {
                    string[] words = [.. input.Reply().Items!.Select(word => word.Text)];
                    await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(ReplyTo(words, redirect) + "\r\n"));
                }
            }
        }

        private string ReplyTo(string[] words, string? redirect)
        {
            if (words[0] == "TIME") return $"*2\r\n$10\r\n{Sent[..10]}\r\n$1\r\n0";
            if (words[0] is not ("DUMP.PART" or "EVAL")) return "+OK";
            if (redirect is not null) return redirect;
            if (words[0] == "DUMP.PART") return "*-1";
            Sets.Enqueue(string.Join(' ', words.SkipWhile(word => word != "SET").Skip(1)));
            return ":1";
        }
    }
}
