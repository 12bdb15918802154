using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Threading.Channels;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Overview;
using Cluster.Server.Api.Verbs;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Api.Verbs;

/// <summary>The routes that run a verb, with a shell script as its process.</summary>
[Trait("Platform", "Linux")]
public sealed class VerbRunTests(VerbRunTests.ScriptedNode node) : IClassFixture<VerbRunTests.ScriptedNode>
{
    private const string Undo = "archive/undo?keys=app:*&since=1&until=2", Endless = "read line || true";

    public sealed class ScriptedNode : IAsyncLifetime
    {
        private readonly TemporaryFolder _folder = new();
        private readonly Channel<Process> _started = Channel.CreateUnbounded<Process>();
        private NodeHost _host = null!;

        public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(60) };

        public string Script { get; set; } = "";

        public TimeSpan ArchiveTurnMax { get; init; } = Timeout.InfiniteTimeSpan;

        internal VerbOrder? LastOrder { get; private set; }

        public async Task InitializeAsync()
        {
            string[] settings =
            [
                "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0",
                $"cluster.archive.url=\"{_folder.Path}/archive\"", "cluster.shards=1", "cluster.identity=cluster",
            ];
            _host = new NodeHost(SettingsLoader.Load([], settings, $"{_folder.Path}/data"), TextWriter.Null, NullLoggerFactory.Instance)
            {
                StartVerb = Start, ArchiveTurnMax = ArchiveTurnMax,
            };
            await _host.StartAsync();
            Http.BaseAddress = new($"http://{(await _host.Ready.WaitAsync(TimeSpan.FromSeconds(60))).Http}/api/");
        }

        public async Task DisposeAsync()
        {
            Http.Dispose();
            await _host.DisposeAsync();
            _folder.Dispose();
        }

        /// <summary>The next process that runs until its input is closed.</summary>
        public Task<Process> EndlessAsync() => _started.Reader.ReadAsync().AsTask().WaitAsync(Http.Timeout);

        private Process Start(VerbOrder order)
        {
            LastOrder = order;
            var process = Process.Start(new ProcessStartInfo("sh", ["-c", Script])
            {
                RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            if (Script.StartsWith(Endless, StringComparison.Ordinal)) _started.Writer.TryWrite(process);
            return process;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_an_undo_that_has_run_to_its_end_has_a_last_line(bool finishes)
    {
        using var output = new StringWriter();
        var job = new UndoJob(null!, null!, null!, "", IsDryRun: true, new(output, isJson: true));
        job.Note(UndoEffect.Conflict, "row 1");
        job.Listing.Say("a remark");
        if (finishes) job.Finish();
        node.Script = $"printf %s '{output}'; exit 1";
        var undo = await ReadAsync(await node.Http.PostAsync(Undo, null));
        Assert.Equal(1, undo.Outcome.ExitCode);
        Assert.Equal(finishes ? [null, null, true] : [null, null], undo.Lines.Select(line => line.IsLast));
    }

    [Theory]
    [InlineData("~app:* ~cluster-restore:* +@read +@write +eval +time +select", null)]
    [InlineData("~app:* +@all", "`~cluster-restore:*`")]
    [InlineData("~* +@all -restore -rename", "`+restore +rename`")]
    public async Task The_preview_of_an_undo_names_the_rules_that_its_writes_may_lack(string rules, string? named)
    {
        node.Script = "true";
        using var set = await node.Http.PostAsJsonAsync("commands", new CommandsRequest([$"ACL SETUSER u reset on >p http:view {rules}"]));
        set.EnsureSuccessStatusCode();
        using var request = new HttpRequestMessage(HttpMethod.Get, Undo) { Headers = { Authorization = new("Bearer", "u:p") } };
        string[] notes = (await ReadAsync(await node.Http.SendAsync(request))).Outcome.Notes;
        if (named is null) Assert.Empty(notes);
        else Assert.Contains(named, Assert.Single(notes));
    }

    [Fact]
    public async Task A_line_that_cannot_be_read_ends_the_process()
    {
        node.Script = "exec yes '{broken}'";
        using var response = await node.Http.GetAsync(Undo);
        Assert.Equal(HttpStatusCode.InternalServerError, response.StatusCode);
    }

    [Fact]
    public async Task A_node_runs_one_restart_at_a_time()
    {
        string roll = await RollAsync(node);
        node.Script = Endless;
        var first = node.Http.PostAsync(roll, null);
        var process = await node.EndlessAsync();
        node.Script = "true";
        Assert.Equal(HttpStatusCode.Conflict, (await node.Http.PostAsync(roll, null)).StatusCode);
        process.StandardInput.Close();
        Assert.Equal(HttpStatusCode.OK, (await first).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await node.Http.PostAsync(roll, null)).StatusCode);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_search_keeps_an_undo_waiting_only_briefly_and_ends_with_its_request()
    {
        using var leaving = new CancellationTokenSource();
        node.Script = Endless;
        var search = node.Http.GetAsync("archive/find?keys=*", leaving.Token);
        await node.EndlessAsync();
        node.Script = "true";
        using var refused = await node.Http.PostAsync(Undo, null);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("the user (anonymous) reads the archive", await refused.Content.ReadAsStringAsync());
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => search);
        Assert.Equal(0, (await ReadAsync(await node.Http.PostAsync(Undo, null))).Outcome.ExitCode);
    }

    [Theory]
    [InlineData("undo", "exit 0", null)]
    [InlineData("undo", "echo 'cluster: restart the actor' >&2", null, "restart the actor")]
    [InlineData("restart", "exit 0", null)]
    [InlineData("restart", "echo 'cluster: not restarted: b' >&2; exit 1", "not restarted: b")]
    public async Task A_confirmed_verb_goes_on_when_its_client_leaves_and_only_its_user_gets_the_outcome(
        string subject, string end, string? problem, string notes = "")
    {
        using var user = await NewUserAsync();
        using var leaving = new CancellationTokenSource();
        node.Script = $"{Endless}; {end}";
        var request = user.PostAsync(subject == "undo" ? Undo : await RollAsync(node), null, leaving.Token);
        var process = await node.EndlessAsync();
        Assert.Null((await OverviewAsync(user)).Runs);
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request);

        var running = await RunOfAsync(user, isRunning: true);
        Assert.Equal(subject, running.Subject);
        Assert.Null((await OverviewAsync(node.Http)).Runs);
        process.StandardInput.Close();
        var ended = await RunOfAsync(user, isRunning: false);
        Assert.Equal(running with { IsRunning = false, Problem = problem, Notes = ended.Notes }, ended);
        Assert.Equal(notes, string.Concat(ended.Notes ?? []));
    }

    [Fact]
    public async Task The_restore_of_a_key_goes_on_when_its_client_leaves()
    {
        using var user = await NewUserAsync();
        await RunAsync("SET lost value", "DEL lost");
        var changes = await UntilAsync(() => GetAsync<KeyChangesDocument>(user, "archive/changes?key=lost"), all => all.Changes.Length > 1);

        // A search has the archive, so the restore waits for its turn. The browser's repeat shows that it has arrived.
        node.Script = Endless;
        var search = node.Http.GetAsync("archive/find?keys=*");
        var process = await node.EndlessAsync();
        using var leaving = new CancellationTokenSource();
        user.DefaultRequestHeaders.Add(RepeatGuard.Header, $"{Guid.NewGuid()}");
        string restore = $"archive/restore-key?key=lost&lsn={changes.Changes[1].Lsn}";
        var repeat = await await Task.WhenAny(user.PostAsync(restore, null, leaving.Token), user.PostAsync(restore, null, leaving.Token));
        Assert.Equal(HttpStatusCode.UnprocessableEntity, repeat.StatusCode);
        await leaving.CancelAsync();
        user.DefaultRequestHeaders.Remove(RepeatGuard.Header);

        await RunOfAsync(user, isRunning: true);
        process.StandardInput.Close();
        await search;
        Assert.Null((await RunOfAsync(user, isRunning: false)).Problem);
        Assert.Equal("value", (await RunAsync("GET lost"))[0].Text);
    }

    [Fact]
    public async Task A_confirmed_verb_ends_when_its_user_loses_the_right()
    {
        using var user = await NewUserAsync();
        node.Script = Endless;
        var request = user.PostAsync(await RollAsync(node), null);
        await node.EndlessAsync();
        await RunAsync($"ACL SETUSER {user.DefaultRequestHeaders.Authorization!.Parameter!.Split(':')[0]} -@all +@read");
        await Assert.ThrowsAsync<HttpRequestException>(() => request);
        Assert.StartsWith("the caller is no longer admitted", (await RunOfAsync(user, isRunning: false)).Problem);
    }

    [Fact]
    public async Task The_undo_gets_all_conflicts_of_its_preview_also_those_that_are_not_listed()
    {
        node.Script = """seq 300 | sed 's/.*/{"state":"conflict","item":"row &"}/'; echo '{"state":"restored","item":"row 0"}'""";
        var preview = await ReadAsync(await node.Http.GetAsync(Undo));
        Assert.Equal(100, preview.Omitted);
        Assert.Equal(HttpStatusCode.BadRequest, (await node.Http.PostAsJsonAsync(Undo, new UndoRequest("AAAA"))).StatusCode);

        node.Script = Endless;
        var undo = node.Http.PostAsJsonAsync(Undo, new UndoRequest(preview.Conflicts!));
        var process = await node.EndlessAsync();
        string option = node.LastOrder!.Words.Single(word => word.StartsWith("--keep-conflicts=", StringComparison.Ordinal));
        var kept = ConflictSet.Read(await File.ReadAllBytesAsync(option.Split('=', 2)[1]));
        process.StandardInput.Close();
        await ReadAsync(await undo);
        Assert.Equal(Enumerable.Range(1, 300), Enumerable.Range(0, 400).Where(number => kept.Contains($"row {number}")));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task What_only_reads_the_archive_ends_at_the_deadline_and_a_confirmed_verb_with_its_node()
    {
        var hasty = new ScriptedNode { ArchiveTurnMax = TimeSpan.Zero, Script = Endless };
        await hasty.InitializeAsync();
        using var client = new HttpClient { BaseAddress = hasty.Http.BaseAddress };
        Task<HttpResponseMessage> undo;
        try
        {
            Assert.Equal([OwnArchive.TooLong], (await ReadAsync(await client.GetAsync(Undo))).Outcome.Notes);
            await hasty.EndlessAsync();
            using var past = await client.GetAsync("archive/value?key=k&lsn=1");
            Assert.Equal(OwnArchive.TooLong, ApiError.TextOf(await past.Content.ReadAsByteArrayAsync()));
            undo = client.PostAsync(Undo, null);
            var process = await hasty.EndlessAsync();
            await Assert.ThrowsAsync<TimeoutException>(() => process.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(1)));
        }
        finally
        {
            await hasty.DisposeAsync();
        }

        Assert.StartsWith("this node stops", ApiError.TextOf(await (await undo).Content.ReadAsByteArrayAsync()));
    }

    private static async Task<string> RollAsync(ScriptedNode node) =>
        $"restart/roll?node={(await node.Http.GetFromJsonAsync<JsonElement>("restart")).GetProperty("node").GetString()}";

    private static async Task<T> GetAsync<T>(HttpClient client, string path) => ApiJson.Read<T>(await client.GetByteArrayAsync(path));

    private static Task<OverviewDocument> OverviewAsync(HttpClient client) => GetAsync<OverviewDocument>(client, "overview");

    private static async Task<RunReport> RunOfAsync(HttpClient user, bool isRunning) =>
        (await UntilAsync(() => OverviewAsync(user), overview => overview.Runs is [var run] && run.IsRunning == isRunning)).Runs![0];

    private static async Task<T> UntilAsync<T>(Func<Task<T>> ask, Func<T, bool> holds)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (true)
        {
            var reply = await ask();
            if (holds(reply)) return reply;
            await pace.WaitForNextTickAsync(patience.Token);
        }
    }

    private static async Task<UndoDocument> ReadAsync(HttpResponseMessage response)
    {
        Assert.True(response.IsSuccessStatusCode, $"{response.StatusCode}: {await response.Content.ReadAsStringAsync()}");
        return ApiJson.Read<UndoDocument>(await response.Content.ReadAsByteArrayAsync());
    }

    private async Task<CommandReply[]> RunAsync(params string[] commands)
    {
        using var response = await node.Http.PostAsJsonAsync("commands", new CommandsRequest(commands));
        var replies = ApiJson.Read<CommandsDocument>(await response.Content.ReadAsByteArrayAsync()).Replies;
        return Array.ConvertAll(replies, reply => reply.OrThrow());
    }

    /// <summary>It may administer only because it has all commands.</summary>
    private async Task<HttpClient> NewUserAsync()
    {
        string name = $"u{Guid.NewGuid():N}";
        await RunAsync($"ACL SETUSER {name} on >p http:view ~* &* +@all");
        return new() { BaseAddress = node.Http.BaseAddress, DefaultRequestHeaders = { Authorization = new("Bearer", $"{name}:p") } };
    }
}
