using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Platform", "Linux")]
public sealed class StandardStreamScenarios : IDisposable
{
    private readonly Folder _folder = new();

    [Theory, Trait("Tier", "2")]
    [InlineData("")]
    [InlineData("exec >/dev/full 2>&1")]
    [InlineData("exec >&- 2>&-")]
    [InlineData("mkfifo unread; exec 1<>unread 2>&1; timeout 0.2 cat /dev/zero")]
    public async Task A_node_survives_SIGHUP_and_stops_cleanly_wherever_its_output_goes(string redirection)
    {
        using var node = new Member("lone", Path.Combine(_folder.Path, "data"), 0) { Program = ProgramAfter(redirection) };
        var process = node.Start();
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{node.HttpPort}") };
        await Poll.UntilAsync("the node is ready", async () =>
            await http.GetStringAsync("/health/ready") == "ready\n" ? null : "not ready");
        for (int i = 0; i < 20; i++)
        {
            process.Send(Signal.HangUp);
            using var client = node.Connect();
            Assert.True((await client.CallAsync("SET", "a", "1")).IsOk);
        }

        process.Send(Signal.Terminate);
        Assert.Equal(0, await process.ExitCodeAsync());
        Assert.False(File.Exists(Path.Combine(node.Folder, "node.pid")));
        Assert.DoesNotContain(process.Errors, line => line.Contains(" warn ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("exec >/dev/full", "version", 1, "cluster: standard output cannot be written: No space left on device\n")]
    [InlineData("exec >&-", "--help", 1, "cluster: standard output cannot be written: it is closed\n")]
    [InlineData("exec 2>/dev/full", "--no-such-flag", 2, "")]
    public async Task A_verb_that_cannot_print_fails_without_a_stack_trace(string redirection, string verb, int code, string errors)
    {
        using var process = Process.Start(new ProcessStartInfo(ProgramAfter(redirection), verb) { RedirectStandardError = true })!;
        Assert.Equal(errors, await process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        Assert.Equal(code, process.ExitCode);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Changes_that_go_into_a_pipe_without_a_reader_fail_the_verb_and_come_again()
    {
        using var node = new Member("lone", Path.Combine(_folder.Path, "data"), 0);
        await node.StartAsync();
        await node.RunAsync("slot create jobs --kind elements");
        await node.SendAsync("RPUSH", "jobs", "first");
        string line = $"changes jobs --until-now --cursor-file {Path.Combine(_folder.Path, "cursor")}";
        string program = ProgramAfter("mkfifo unread; exec 3<>unread 1>unread 3<&-");

        using var verb = NodeProcess.Start(node.Log, null, program, [.. line.Split(' '), "--at", $"127.0.0.1:{node.RespPort}"]);
        Assert.Equal(1, await verb.ExitCodeAsync());
        Assert.Equal(["cluster: standard output cannot be written: Broken pipe"], verb.Errors);
        Assert.Contains("first", await node.RunAsync(line));

        program = ProgramAfter("exec 3<>unread 1>unread 3<&-");
        using var endless = NodeProcess.Start(node.Log, null, program, ["changes", "jobs", "--at", $"127.0.0.1:{node.RespPort}"]);
        Assert.Equal(1, await endless.ExitCodeAsync());
    }

    [Theory, Trait("Tier", "2"), InlineData("export", 1), InlineData("find", 0)]
    public async Task A_pipe_without_a_reader_fails_the_export_of_a_bucket_but_no_listing(string verb, int code)
    {
        File.WriteAllText(Path.Combine(_folder.Path, "in.json"), """{"_id": 1}""");
        Shell.Run(ProgramAfter(""), "bucket", "import", "shop.bucket", "in.json");
        string program = ProgramAfter("mkfifo unread; exec 3<>unread 1>unread 3<&-");

        using var process = Process.Start(new ProcessStartInfo(program, ["bucket", verb, "shop.bucket"]) { RedirectStandardError = true })!;
        string errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.Equal((code, code == 1), (process.ExitCode, errors.Contains("standard output cannot be written: Broken pipe")));
    }

    public void Dispose() => _folder.Dispose();

    private string ProgramAfter(string commands)
    {
        string script = Path.Combine(_folder.Path, "start");
        File.WriteAllText(script + ".txt", $"#!/bin/sh\ncd '{_folder.Path}'\n{commands}\nexec '{NodeProcess.DefaultProgram}' \"$@\"\n");
        // Another test's fork may still hold the written file open, and such a file cannot be executed.
        Shell.Run("install", script + ".txt", script);
        return script;
    }
}
