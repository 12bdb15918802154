using System.Net;
using System.Net.Http.Json;
using System.Runtime.Versioning;
using System.Text;
using Cluster.Node.Verbs.Administration;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Overview;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Server.Tests.Control.Health;
using Cluster.Shards.Topology;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Api.Overview;

/// <summary>Everything that must stay out of the file has the number <see cref="Private"/> in it.</summary>
public sealed class DiagnoseTests
{
    private const string Private = "735190042861";

    [Fact]
    [Trait("Platform", "Linux")]
    [UnsupportedOSPlatform("windows")]
    public async Task The_file_is_private_and_has_no_secret_key_or_value()
    {
        using var folder = new TemporaryFolder();
        string[] settings =
        [
            "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", $"cluster.secret=secret-{Private}",
            $"cluster.resp.password={Private}", $"cluster.archive.url=\"{folder.Path}/{Private}\"", "cluster.shards=3",
        ];
        var loaded = SettingsLoader.Load([], settings, $"{folder.Path}/data");
        await using var host = new NodeHost(loaded, TextWriter.Null, NullLoggerFactory.Instance);
        await host.StartAsync();
        string at = (await host.Ready.WaitAsync(TimeSpan.FromSeconds(60))).Http, path = $"{folder.Path}/report.json";
        using var admin = new HttpClient { BaseAddress = new($"http://{at}/api/") };
        admin.DefaultRequestHeaders.Authorization = new("Bearer", $"secret-{Private}");
        string crossing = $"SUNION {string.Join(' ', Enumerable.Range(0, 20).Select(key => $"{Private}:{key}"))}";
        (await admin.PostAsJsonAsync("commands", new CommandsRequest([$"SET {Private} {Private}", crossing]))).EnsureSuccessStatusCode();
        Assert.Contains(Private, await admin.GetStringAsync("overview"));

        // The verb has no credentials.
        (await admin.PostAsJsonAsync("commands", new CommandsRequest(["ACL SETUSER default nopass"]))).EnsureSuccessStatusCode();
        var output = new StringWriter();
        Assert.Equal(0, await ClusterProgram.RunAsync(["diagnose", path, "--at", at], output, output));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        byte[] content = await File.ReadAllBytesAsync(path);
        Assert.DoesNotContain(Private, await File.ReadAllTextAsync(path));
        var diagnosis = ApiJson.Read<Diagnosis>(content);
        Assert.Empty(diagnosis.Missing ?? []);
        Assert.Contains("cluster_command_calls_total{command=\"set\"} 1", diagnosis.Nodes!.Single().Metrics);
        Assert.Contains(diagnosis.Overview!.Advice!, advice => advice.StartsWith("SUNION was refused"));

        string withSettings = await admin.GetStringAsync("diagnosis");
        Assert.Contains("\"Archive.Compress\":\"True\"", withSettings);
        Assert.DoesNotContain(Private, withSettings);

        Assert.Equal(2, await ClusterProgram.RunAsync(["diagnose", path, "--at", at], output, output));
        Assert.Equal(content, await File.ReadAllBytesAsync(path));
    }

    [Theory]
    [InlineData(true, 0, "missing: /api/diagnosis: the server at 127.0.0.1:PORT runs an older release, which cannot send this part")]
    [InlineData(false, 2, "the server at 127.0.0.1:PORT is no node")]
    public async Task A_node_without_the_route_is_called_an_older_release(bool isNode, int code, string expected)
    {
        using var folder = new TemporaryFolder();
        int port = Ports.Take();
        using var server = new HttpListener { Prefixes = { $"http://127.0.0.1:{port}/" } };
        server.Start();
        var output = new StringWriter();
        var verb = ClusterProgram.RunAsync(["diagnose", $"{folder.Path}/report.json", "--at", $"127.0.0.1:{port}"], output, output);
        while (server.GetContextAsync() is var next && await Task.WhenAny(verb, next) == next)
        {
            var exchange = await next;
            bool isKnown = isNode && exchange.Request.RawUrl == "/api/topology";
            exchange.Response.StatusCode = isKnown ? 200 : 404;
            string body = isKnown ? ApiJson.Indented(TopologyDocument.Of(TopologyView.Empty)) : "not found\n";
            exchange.Response.Close(Encoding.UTF8.GetBytes(body), willBlock: true);
        }

        Assert.Equal(code, await verb);
        Assert.Contains(expected.Replace("PORT", $"{port}"), output.ToString());
    }

    [Fact]
    public void An_alarm_that_may_quote_an_error_keeps_only_its_kind()
    {
        var health = ClusterHealthTests.Of("+++ +++", "n");
        var overview = OverviewDocument.Of("n0", health, TopologyView.Empty, [], new Dictionary<Guid, NodeOverview>()) with
        {
            Alarms =
            [
                Alarm.Of(AlarmKind.Heartbeat, Private, Private), Alarm.Of(AlarmKind.Bucket, Private, ""), new(Private, ""),
                new(Private, "", "of-a-later-release"), Alarm.Of(AlarmKind.Archive, "archiving is behind", Private),
            ],
        };
        var kept = DiagnoseVerb.WithoutData(overview);
        Assert.DoesNotContain(Private, ApiJson.Indented(kept));
        Assert.Equal(("heartbeat", "archiving is behind"), (kept.Alarms[0].Kind, kept.Alarms[^1].Text));
    }

    [Fact]
    public void Advice_keeps_only_its_title_and_a_line_of_an_older_node_is_left_out()
    {
        var health = ClusterHealthTests.Of("+++ +++", "n");
        NodeFindings[] answers =
        [
            new NodeFindings([], AdviceDetails: [new("a title: with a colon", Private, Private)]).From("n0"),
            new NodeFindings([], Advice: [$"{Private} without a colon"]).From("n1"),
        ];
        var overview = OverviewDocument.Of("n0", health, TopologyView.Empty, answers, new Dictionary<Guid, NodeOverview>());
        var kept = DiagnoseVerb.WithoutData(overview);
        Assert.DoesNotContain(Private, ApiJson.Indented(kept));
        Assert.Contains("a title: with a colon", kept.Advice!);

        var ofOlderNode = DiagnoseVerb.WithoutData(overview with { AdviceDetails = null });
        Assert.DoesNotContain(Private, ApiJson.Indented(ofOlderNode));
        Assert.Equal(2, ofOlderNode.Advice!.Length);
    }
}
