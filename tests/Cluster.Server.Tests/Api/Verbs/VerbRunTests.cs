using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Threading.Channels;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Verbs;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Api.Verbs;

/// <summary>The routes that run a verb, with a shell script as its process.</summary>
[Trait("Platform", "Linux")]
public sealed class VerbRunTests(VerbRunTests.ScriptedNode node) : IClassFixture<VerbRunTests.ScriptedNode>
{
    private const string Undo = "archive/undo?keys=app:*&since=1&until=2", Endless = "exec cat";

    public sealed class ScriptedNode : IAsyncLifetime
    {
        private readonly TemporaryFolder _folder = new();
        private readonly Channel<Process> _started = Channel.CreateUnbounded<Process>();
        private NodeHost _host = null!;

        public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(60) };

        public string Script { get; set; } = "";

        public async Task InitializeAsync()
        {
            string[] settings =
            [
                "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0",
                $"cluster.archive.url=\"{_folder.Path}/archive\"", "cluster.shards=1", "cluster.identity=cluster",
            ];
            _host = new NodeHost(SettingsLoader.Load([], settings, $"{_folder.Path}/data"), TextWriter.Null, NullLoggerFactory.Instance)
            {
                StartVerb = Start,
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
            var process = Process.Start(new ProcessStartInfo("sh", ["-c", Script])
            {
                RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            if (Script == Endless) _started.Writer.TryWrite(process);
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
        var state = await node.Http.GetFromJsonAsync<JsonElement>("restart");
        string roll = $"restart/roll?node={state.GetProperty("node").GetString()}";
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

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_confirmed_undo_goes_on_when_its_client_leaves()
    {
        using var leaving = new CancellationTokenSource();
        node.Script = Endless;
        var undo = node.Http.PostAsync(Undo, null, leaving.Token);
        var process = await node.EndlessAsync();
        node.Script = "true";
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => undo);
        await Assert.ThrowsAsync<TimeoutException>(() => process.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(1)));
        process.StandardInput.Close();
        Assert.Equal(0, (await ReadAsync(await node.Http.PostAsync(Undo, null))).Outcome.ExitCode);
    }

    private static async Task<UndoDocument> ReadAsync(HttpResponseMessage response)
    {
        Assert.True(response.IsSuccessStatusCode, $"{response.StatusCode}: {await response.Content.ReadAsStringAsync()}");
        return ApiJson.Read<UndoDocument>(await response.Content.ReadAsByteArrayAsync());
    }
}
